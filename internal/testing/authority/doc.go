// Package authority issues certificates for tests that use TLS. The test has its own certificate authority, with
// all files in PEM format.
//
// No program imports the package. Start reading at [New].
package authority
