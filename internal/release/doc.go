// Package release gives tests the former releases: their list, their source and their program.
//
// The file RELEASES at the root of the repository has the list. A release is unpacked from the history and built
// once, into solovip/releases/COMMIT in the user's cache directory. Several processes may ask at the same time.
// That takes git, tar, make, and a clone that has the commit.
//
// Start reading at All. No program imports it.
package release
