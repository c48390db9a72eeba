// Package script runs the programs in a configuration like keepalived runs its scripts: without a shell, as the
// configured user, and in a separate process group that is killed after a timeout.
//
// It does not decide when they run, and does not interpret their output. [Safe] checks whether a command may run as root, and a [Watch]
// notices that a command could no longer be started.
//
//	err := script.Script{Args: []string{"/usr/local/bin/check", "10.0.0.1"}, User: "nobody"}.Run(ctx, 5*time.Second)
//
// Start reading at [Script].
package script
