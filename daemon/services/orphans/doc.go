// Package orphans kills the guarded services that no worker looks after, because otherwise another node would start them while they
// still run here. That happens in these situations:
//
//   - A worker is ending but cannot end, because one of its threads waits for a disk. It keeps the lock of the run directory, so no
//     clean-up can begin. See [Services.Kill].
//   - A worker has died, and the next worker or the clean-up is late, because it waits for a disk or gets too little CPU time.
//     See [Services.KillUntil].
//   - The loop of a worker hangs while it stops, and its supervisor may be dead. See [Services.KillOwn].
//   - In a live upgrade, the new worker has not started when the permission ends. See [Services.WatchInherited].
//   - The supervisor gives up, and exits. See [Services.KillAbandoned].
//
// The "worker" is the process that runs the node, and the "supervisor" starts and replaces it. The "clean-up" is `solovip node --clean-up`,
// which systemd runs after the service has ended. The services are found through the run directory, which has a "run file" for each service
// and the "run state" with the held claims.
//
// The first SIGKILL never waits for a write to disk. The package removes no address and releases no claim. That is left to the next worker
// (rule S13 in docs/internals/safety.md).
//
// A claim is a resource group: VIPs and services that move together.
package orphans
