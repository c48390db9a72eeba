// Package grant says what a source of permission is. The witness's lease, the votes of the members, the bucket and a forced takeover
// are the sources that solovip has.
//
// A source knows nothing of the others. Package permission has the sources, and in claim.go the rules between them. Package node asks
// only that. The package is pure. Start reading at [Source].
package grant
