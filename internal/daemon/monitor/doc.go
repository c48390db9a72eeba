// Package monitor tells how a node stands: in the status, the metrics, the API, alerts and keepalived's dump files. It only reads the
// other parts of the daemon.
package monitor
