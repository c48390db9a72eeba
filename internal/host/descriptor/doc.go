// Package descriptor makes system calls on the file descriptor of a file or socket that Go's poller manages. It opens and closes
// nothing. Start reading at [Use].
package descriptor
