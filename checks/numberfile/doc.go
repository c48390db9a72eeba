// Package numberfile follows the number in a file, like keepalived's track_file. An operator or a program writes
// the number to change a priority or a weight.
//
// The caller decides what the number means. An error is never a number:
//
//	the file is                         it counts as       or, without a last number
//	missing for a quarter of a second   0                  0
//	empty, or no regular file           its last number    0
//	being written, within line 1        its last number    unknown
//	unreadable, or holds no number      its last number    unknown
//
//	var files numberfile.Files
//	files.Watch(ctx, numberfile.File{Path: "/run/drain"}, log, func(n int, err error) { use it })
//
// Start reading at [Files].
package numberfile
