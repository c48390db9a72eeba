// Package tinystore is an object store for the lab and for tests. It speaks as much of the S3 protocol as a bucket needs, and can be slow,
// refuse, or break its conditions as real stores do. It checks no signature.
package tinystore
