// Package grant defines the interface of a source of permission. A node may hold a claim (a group of VIPs and services that move
// together) only while it has a permission, which expires unless it is renewed. The sources are the witness's lease, the votes of the
// members, an object-store bucket, and an operator's forced takeover.
//
// A source knows nothing about the other sources. Package permission implements them, and its claim.go has the rules between them. The
// package does no I/O and reads no clock. Start reading at [Source].
package grant
