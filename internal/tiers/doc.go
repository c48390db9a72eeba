// Command tiers runs the tests of one tier, for `make quick`, `make test` and `make test-all`:
//
//	go run ./internal/tiers quick|test|all [FLAGS OF go test]
//
// The table in tiers.txt says for each test in which tiers it runs, and beside what. A test outside the tier is not
// selected, so it does not count as skipped. No result comes from Go's cache, which does not know of the programs that
// tests build and start. The command works in the root of the repository.
//
// Tests find the name of the tier in SOLOVIP_TEST_TIER. SOLOVIP_TEST_SHARED names a directory that lasts for one run, in
// which a test can keep what it has built for the tests of a later process.
//
// Start reading at tiers.txt.
package main
