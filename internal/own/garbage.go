package own

import (
	"os"
	"runtime/debug"
)

// thriftyGrowth is by how many percent the heap may grow between two collections of garbage. Go's default is 100.
const thriftyGrowth = 40

// Thrift makes this process collect garbage more often from now on, so that it needs less memory. It is for a process that
// makes little garbage. If GOGC is set in the environment, Thrift does nothing.
func Thrift() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(thriftyGrowth)
	}
}
