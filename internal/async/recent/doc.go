// Package recent keeps the last answer of something that can hang, a name server or a disk, so that no renewal waits for it.
//
// It keeps nothing beyond the life of the process. Start reading at [Value]; [Dialer] uses it for the addresses of names.
package recent
