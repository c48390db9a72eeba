// Package filewatch reports when files change: at once if the kernel reports the change (inotify), else within a
// second. The kernel reports nothing, for example, behind a symbolic link, on a network file system, or after the
// whole directory was replaced.
//
// It reads no file and does not know what the files contain. A file does not have to exist.
//
//	var files filewatch.Watcher
//	files.Watch(ctx, "/etc/drain/web1", func() { read it })
//
// Start reading at [Watcher.Watch].
package filewatch
