// Package ledger stores the records of fencings in a directory: one line of JSON for each, append-only,
// rotated by size. Append returns after the line is on disk.
//
// A line that was torn by a power failure is reported and skipped; the lines after it are still read. If the disk is
// full or read-only, Append returns an error and keeps the line in memory for Retry. Rotation copies the records of
// open fencings to the new file, so the newest file alone tells which claims the node has to stay out of. Package
// internal/disk/linelog has the files; this one knows what the lines mean.
//
// The package decides nothing: package node decides what is recorded and when. Only one Ledger may write to a
// directory at a time. Any number of readers may call Read.
//
// Start reading at Ledger.Append and at Read.
package ledger
