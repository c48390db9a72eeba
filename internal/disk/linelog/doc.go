// Package linelog stores lines in a directory: append-only, rotated by size, so that they take a limited space.
//
// It has to work when the machine does not. After a power failure at most the last line is torn, and the lines
// appended later can still be read. If the disk is full or read-only, Append returns an error and keeps the text in
// memory for the next Append or Retry.
//
//	fencings.jsonl     the newest
//	fencings.jsonl.1   before that
//	...
//
// The package does not know what the lines contain: a reader has to recognise a torn one. Only one Log may write to a
// file at a time. Any number of readers may call Read.
//
// Start reading at [Log.Append] and at [Read].
package linelog
