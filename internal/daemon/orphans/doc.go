// Package orphans kills the guarded services of a worker that is ending but cannot end, because one of its threads waits for a disk.
// Such a worker keeps the lock of the run directory, so no clean-up can begin, and meanwhile another node starts the services.
//
// The kill uses the run directory alone. It removes no address and releases nothing: that waits until the worker is gone (S13).
//
// Start reading at [Services.Kill].
package orphans
