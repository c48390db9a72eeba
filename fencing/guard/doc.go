// Package guard controls guarded services: services that may run only where their claim is held. It starts
// and stops them and, most of all, verifies that a service is stopped. Only then may another node start it.
//
// A Guard uses either commands (start, stop, status) or a systemd unit. With commands, the
// following belongs to the service:
//
//   - The session of the start command, with all its process groups. If the start command keeps running, it
//     is the service itself (foreground), and the daemon is notified when it exits. If it exits with 0, it
//     has put the service into the background or had another program start it.
//   - All processes in the control group that is created for each start, if this process may create one. A
//     daemon that leaves its session stays in its control group.
//   - The process named in the pid file, if the service has one, and its session.
//   - Whatever the status command checks. Exit status 0 means running. A timeout, a signal, and the exit
//     statuses 4 (LSB: unknown), 126 and 127 (shell: cannot run) mean unknown. All others mean stopped.
//   - If there is a stop command but no status command, the success of the stop command is the only proof
//     for processes that can no longer be tracked.
//
// With a unit, its member units, its containers and the processes that outlive it belong to the service too: see members.go.
// Containers are watched and killed by their cgroups: see cages_linux.go.
//
// An OCF resource agent is a service with commands whose exit codes mean more: see agent_linux.go. A service with roles has a second
// guard, which promotes and demotes it: see role_linux.go.
//
// A stop has two times. [Set.StopWhile] gives a service its Grace while the node has permission. Stop and Kill end within StopTimeout.
//
// A kill sends its first signal before it searches for anything: see signal_linux.go. [Targets] lets another process send that signal.
//
// The zero State is Unknown. Unknown is never treated as stopped. An error from Stop or Kill
// means that the service may still run.
//
// Before a start takes effect, everything needed to stop the service is written to a run file: the commands, and the
// process's ID, start time and boot ID, so that another process that has got the same ID is never killed. New reads
// the run file of its guard. Adopt reads all run files, for a new daemon that has not read its configuration yet.
//
// Watch monitors a running service: whether it still runs, and whether its health command succeeds. It only reports.
//
// The package does not decide when to start or stop, and does not restart services. Where it cannot create
// control groups, it cannot track a process that has left its session; such a service needs a stop command, a
// pid file or a systemd unit.
//
// Start reading at Guard. Its drivers are in commands_linux.go (with stop_linux.go), units.go and role_linux.go.
package guard
