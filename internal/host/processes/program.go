package processes

import "os"

// AwaitProgram returns when a program's file has answered a read, or has turned out to be unreadable.
//
// Executing a program makes the kernel load its file. If the disk hangs, that blocks all goroutines of a process with GOMAXPROCS=1. An
// ordinary read blocks only its own goroutine, so a process that must stay alert calls AwaitProgram first.
func AwaitProgram(path string) {
	if file, err := os.Open(path); err == nil { // executing the program reports the error
		_, _ = file.Read(make([]byte, 1))
		_ = file.Close()
	}
}
