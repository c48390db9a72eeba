// Package compute is for tests that only compute, such as simulations. It chooses their seeds, and keeps the record of the
// stories that find the planted bugs.
//
// A check plays the same few seeds each time, and a search five times as many fresh ones. The flags -seed and -seeds choose
// others. A test that is given such a flag runs at once and without SOLOVIP_TESTS, so a printed command replays
// a failure as it stands. Package load shares the cores among the other runs.
//
// Start reading at Seeds. No program imports the package.
package compute
