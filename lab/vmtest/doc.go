// Package vmtest runs Go tests in a virtual machine of package vm.
//
// Pass the body of an ordinary test to [Test] to run it inside. All tests of a package that name the same
// [Shared] machine share one boot of it. If the host lacks something that this needs, the tests are skipped: see
// [Missing]. [Again] runs ordinary tests a second time, in a machine.
//
// It is only for tests, and must not become part of a program.
//
// Start reading at [Test].
package vmtest
