// Command tiers runs the tests of one of make's targets, in the root of the repository:
//
//	go run ./internal/testing/tiers [-only REGEXP] [-budget TIME] TARGET [FLAGS OF A TEST PROGRAM]
//
// A run has four stages:
//  1. It compiles each package's tests, and runs the light ones. Each heavy test skips, and tells its class: see package load.
//  2. The tests that build programs and packages run.
//  3. The heavy tests run, as many at a time as package load admits: the stories, the lab's scenarios, the raced stories. Those with a
//     clock of their own run beside them, at a lower priority. Once the stories and scenarios have ended, the remaining
//     computations use every core.
//  4. The tests that bound a time run, one at a time.
//
// The target shake looks for flaky tests. It repeats the tests that -only or -base chooses beside a busy core, and pauses each test
// program at random moments while its daemons keep running. Tests of the class Exclusive are repeated, but never paused.
//
// tiers.txt has the exceptions to which target runs a test. No result comes from Go's cache, which does not know of the
// programs that tests build and start.
//
// It prints a line for each job, the longest tests, what the failed tests have said, what was left out and why, and last a
// line of counts. -times writes the time of each test to a file, and -without leaves out the tests in such a file.
// With -v it also prints all that the tests say. With CI=true a skipped test fails the run.
//
// Start reading at target.go.
package main
