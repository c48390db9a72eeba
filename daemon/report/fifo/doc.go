// Package fifo writes events to named pipes, one per line, like keepalived's notify FIFOs. It also keeps the
// program running that reads the pipe.
//
// Nothing here waits for a reader. If the reader is slow or missing, lines wait in the pipe, which holds 64 KiB, and
// in memory. When too many wait, the oldest are dropped, so that a reader that returns learns the present state.
//
//	pipes := fifo.New(log)
//	pipes.Use(fifo.Config{Path: "/run/notify"})
//	pipes.Tell(`INSTANCE "VI_1" MASTER 150`)
//
// Start reading at [Pipes].
package fifo
