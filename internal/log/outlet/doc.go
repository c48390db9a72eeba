// Package outlet writes a program's log without ever blocking the program.
//
// The reader of a log may stop reading: a journal whose disk hangs, a container's log driver, a terminal after Ctrl-S.
// Then a normal write blocks until the reader continues. With an Outlet, a separate goroutine writes, and Write only
// queues. What does not fit into the queue is dropped and counted, and the count is reported when somebody reads again.
//
// The package does not sort, format or filter. Start at New.
package outlet
