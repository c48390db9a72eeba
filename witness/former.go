package witness

// The release of format 1 kept a cluster's records below its name alone, and knew the witness by the plain ID of the etcd cluster.
// Package etcd moves those records, and locks that release out of them. After that the store is the same witness under another ID.

// FormerHolderError says that the records of format 1 cannot be moved yet, because a node holds by them.
type FormerHolderError struct{ Node string }

// Error names the node and the remedy.
func (e *FormerHolderError) Error() string {
	return e.Node + " runs an old release of solovip, and still holds a lease in the old record format 1: upgrade solovip on that node"
}

// recognise goes on trusting a store whose records were moved. Nothing was read from it under its former ID, so all waits are still to come.
func (l *Lease) recognise(o Observation) {
	if o.FormerID != 0 && o.FormerID == l.trusted {
		l.trusted = o.ClusterID
	}
}
