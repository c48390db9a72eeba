// Package launch is the part of `solovip node` that needs neither etcd nor the mesh: the flags, the log, the guardian's process and
// that of the worker for virtual servers.
//
// Start reading at [Run].
package launch
