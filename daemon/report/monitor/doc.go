// Package monitor reports a node's state to the outside: in the status, the metrics, the API, alerts and keepalived's dump files. It only
// reads the other parts of the daemon, and never changes them. Start reading at [Start].
package monitor
