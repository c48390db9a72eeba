// Package tidy checks the rules of this repository that neither the compiler nor the linter can check: allowed
// imports, no effects in pure packages, plain ASCII, and working links.
//
// Each check is a function from a Tree to findings. A finding names the place and the remedy. tidy_test.go runs all
// checks on this repository. It also runs each one on an example that breaks the rule, because a check that cannot
// fail checks nothing.
//
// The package only reads files. It runs no go command and needs no network. Start at Checks.
package tidy
