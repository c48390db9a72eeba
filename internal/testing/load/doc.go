// Package load lets the heavy tests of all processes share the CPU.
//
// A test is heavy if it calls [Take], which most harnesses do for it. Plain `go test` skips such a test, and names the target
// that runs it. With SOLOVIP_TESTS=all the test waits until the machine has room for its [Class], and keeps that room until it ends.
//
// A check plays the same cases each time. A search, with SOLOVIP_TESTS=search, plays fresh [Seeds] and all [Variants].
//
// The package tells the runner in internal/testing/tiers about a test by attributes. No program imports it. Start reading at Take.
package load
