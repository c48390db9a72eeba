// Package await helps tests that wait for real events: it has a condition with a deadline, a record of what the
// test saw while it waited, and a log that can be read while it is being written.
//
// No program imports the package. It is not for code under virtual time, which gets the time as an argument. Start
// reading at That.
package await
