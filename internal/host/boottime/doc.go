// Package boottime reads CLOCK_BOOTTIME, the clock for permissions. Unlike Go's monotonic clock it keeps running
// while the machine is suspended, and unlike the wall clock nobody can set it.
//
// An instant is a time.Time whose Unix time is the time since boot. So Add, Sub, Before and IsZero work as usual,
// and an instant that is confused with wall time is wrong by half a century, not by a little.
//
// Start at Now. Pure packages take such instants as arguments and never call this package (the linter checks that).
package boottime
