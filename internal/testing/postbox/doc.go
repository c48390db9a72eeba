// Package postbox is a mail server for tests. It accepts all mail and shows it to the test.
//
// No program imports the package. It supports as much of SMTP as mail alerts need. Start reading at [New].
package postbox
