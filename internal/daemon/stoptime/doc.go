// Package stoptime keeps the time that solovip has asked systemd for during a stop, even if systemd is reloaded meanwhile.
//
// solovip's unit has a short TimeoutStopSec=, because systemd waits that long for a process that cannot end before it runs the clean-up.
// A clean stop and the clean-up ask for more time with EXTEND_TIMEOUT_USEC. At a reload systemd forgets that request, and counts
// TimeoutStopSec= from the beginning of the stop again, so it would kill a service in the middle of its shutdown. This package therefore
// also writes the requested time into a drop-in below /run. systemd reads drop-ins only at a reload, which is exactly when it is needed.
//
// The package does not decide how much time a stop gets. Start reading at [Keeper.Notify].
package stoptime
