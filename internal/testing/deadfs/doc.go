// Package deadfs mounts a file system that does not answer, for tests. A process that accesses a file there hangs
// until it is killed, as on a network file system whose server is down. Start at Mount.
package deadfs
