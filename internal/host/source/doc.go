// Package source keeps a node's own connections off its virtual addresses. The kernel may choose one as the source, above all with
// IPv6. Such a connection is silenced by the gate, or moves to another host, just when the node needs it most.
package source
