// Package nowait has system calls that never wait, made without telling Go's scheduler.
//
// The first ordinary system call of an idle Go process wakes the runtime's monitor thread, which then sleeps twice before it rests
// again. That costs more than sending a packet. So what an idle daemon does several times a second comes here.
//
// Start at UDP. A call that may wait does not belong here: it would hold up all goroutines of its processor.
package nowait
