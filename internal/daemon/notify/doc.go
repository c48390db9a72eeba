// Package notify tells others the states of instances and sync groups, as keepalived does: by scripts, FIFOs, mail, D-Bus and the log.
// It also runs startup_script and shutdown_script.
package notify
