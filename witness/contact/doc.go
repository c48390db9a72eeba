// Package contact says why a request to the witness's etcd has failed, as a value by which the status chooses the remedy.
//
// No decision about a VIP depends on it. Start reading at [Cause].
package contact
