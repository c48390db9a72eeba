// Command conditions takes single conditions out of packages, one at a time, and lists those that no light test notices.
// `make conditions` runs it from the root of the repository:
//
//	conditions [-sample N] [-seed N] [-match REGEXP] [-tests FOLDER,...] [-v] PACKAGE...
//
// A condition is an operand of && or ||, or the whole test of an if or a case that has no such operator. Without an operand the
// other operands decide. Without the test of an if or a case, that branch never runs.
//
// The tests are built once, from an overlay in which a variable of the environment switches one condition off. The source stays as
// it is. First each test runs with all conditions. It has to pass, and it records the conditions that have had an effect. Then, for each
// condition, only those tests run again, the fastest first, until an assertion fails or a test hangs. Panics and timeouts are listed and
// counted apart: they show that the code needs the condition, but not that a test checks its result.
//
// The tests are those that a plain `go test` runs, in the packages of usualFolders that depend on a named one.
//
// The exit status is 0 if the tests notice every condition, 1 if they miss one, and 2 after an error. A condition that no test
// notices may still be needed: it gets a test, or is deleted with an argument.
//
// Start reading at run in main.go.
package main
