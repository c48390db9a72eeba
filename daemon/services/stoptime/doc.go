// Package stoptime makes sure that a stopping solovip gets the extra time that it has asked systemd for, even if somebody runs `systemctl
// daemon-reload` during the stop.
//
// solovip's unit has a short TimeoutStopSec=. If a process cannot end, systemd waits that long before it runs the unit's clean-up command,
// which kills the guarded services. A clean stop and the clean-up ask for more time with EXTEND_TIMEOUT_USEC. At a reload systemd forgets
// that request, and counts TimeoutStopSec= from the beginning of the stop again, so systemd would kill a service in the middle of its
// shutdown. This package therefore also writes the requested time into a drop-in below /run. systemd reads drop-ins only at a reload, which
// is exactly when the drop-in is needed.
//
// The package does not decide how much time a stop gets. Start reading at [Keeper.Notify].
package stoptime
