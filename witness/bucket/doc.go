// Package bucket makes one object in a store with conditional writes the third voter of a pair of nodes.
//
// The store only has to read and to swap: see [Operation]. None of its times is used. A [Pacer] says when a node reads or writes, and
// what its write proves. Package permission turns that into permission for claims, and package s3store talks to a real store. Rules S28
// to S31 of docs/internals/safety.md are the argument.
//
// The package is pure. Start reading at [Pacer.Next].
package bucket
