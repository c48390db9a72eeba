// Package backoff computes exponential pauses between the retries of a failed step, so that a lasting fault does not cause a busy loop.
// The waits before a VIP moves are in package damping.
//
// The package does no I/O and reads no clock. Start reading at [Pause].
package backoff
