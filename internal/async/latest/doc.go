// Package latest reads something in the background, for a loop that must not wait for it: a configuration, whose
// files may be large or lie on a file system that does not answer.
//
// However many requests there are, the result was always read after the latest one. A reading that takes too long
// is abandoned; its goroutine ends when it can.
//
// Start at New.
package latest
