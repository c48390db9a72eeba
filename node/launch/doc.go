// Package launch is the part of `solovip node` that needs neither etcd nor the mesh: the flags, the log, the guardian's process and
// that of the worker for virtual servers.
//
// Go initialises all libraries of a program before main, and the etcd server alone takes nearly half of that time. So these two
// processes do not wait for main: this package's init function runs them, and never returns. Go has then initialised everything that
// this package imports, exactly as if it were a program of its own. It has not yet reached most of etcd and gRPC, because
// it takes the packages that are ready in the order of their import paths. If that order changes, the start is only slower.
//
// Only cmd/solovip may import this package. It must not import node/daemon.
//
// Start reading at [Run].
package launch
