// Command tiers runs the tests of one of make's targets:
//
//	go run ./internal/testing/tiers quick|test|more|all|race [FLAGS OF go test]
//	go run ./internal/testing/tiers list quick|test|more|all|race
//
// The table in tiers.txt says for each test in which targets it runs, and beside what. A test outside the target is not
// selected, so it does not count as skipped. No result comes from Go's cache, which does not know of the programs that
// tests build and start. The command works in the root of the repository.
//
// It prints a line for each package, then what the failed tests have said, then what was left out and why, and last a
// line of counts. With -v it also prints all that the tests say. With CI=true a skipped test fails the run.
//
// With list it runs nothing, and prints a line for each package of the target: its folder, and the names of its tests.
//
// SOLOVIP_TEST_SHARED names a directory that lasts for one run, in which a test can keep what it has built for the tests
// of a later process.
//
// Start reading at tiers.txt.
package main
