// Package upgrade creates the additional configuration that a cluster of solovip needs beside an existing
// keepalived.conf: the cluster, witness and guard blocks. They are written to a file that includes the old
// one unchanged, so that going back to keepalived remains possible.
//
// The package guesses from the text of scripts what they do. The new file says in comments what was found,
// and where. The package runs nothing and changes no files. Start reading at [Write].
//
// [CheckScripts] uses the same reading of scripts for `solovip config check`.
package upgrade
