// Package standing says how one node stands by its own checks and faults. That tells whether a reload has made it worse. The cluster's
// verdict cannot, because the files of the nodes differ meanwhile.
//
// The package is pure. Start reading at [Claim].
package standing
