// Package tooltest runs an outside tool whose answer a test waits for, such as `keepalived -t`. If the tool hangs, the test
// fails with a message instead of hanging too.
//
// It is not for daemons, which the tests start and stop themselves. Start reading at [Run].
package tooltest
