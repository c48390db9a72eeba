// Package golden is for tests whose cases are files. It plays scripts for a machine and records what the machine
// does, and it compares the results of a test with a file.
//
// A script consists of steps: commands, one per line, then "----", then the trace of everything that was done, up
// to an empty line. Lines that begin with # are comments. The machine under test defines the commands and the
// traces. With -rewrite the traces are written into the files; then read the diff:
//
//	go test ./vrrp -run TestScripts -rewrite
//
// Start reading at Play. No program imports it.
package golden
