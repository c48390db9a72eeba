// Package status has the read model: the state of a node at one instant, as plain values.
//
// Package node fills it in, daemon adds what only the daemon knows, and control delivers it. The command line,
// and whatever else shows a status, only renders it. The JSON names are a stable contract: fields are added, never
// renamed. Start reading at [Snapshot].
package status
