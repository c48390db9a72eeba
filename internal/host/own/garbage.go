package own

import (
	"os"
	"runtime/debug"
	"sync"
)

// By how many percent the heap may grow between two collections of garbage.
const (
	usualGrowth   = 100
	thriftyGrowth = 40
	spreeGrowth   = 800
)

// collector has the wishes for the collection of garbage.
var collector struct { //nolint:gochecknoglobals // the setting is that of the process
	sync.Mutex

	thrifty bool
	sprees  int
}

// Thrift makes this process collect garbage more often from now on, so that it needs less memory. It is for a process that
// makes little garbage. If GOGC is set in the environment, Thrift does nothing.
func Thrift() { adjust(func() { collector.thrifty = true }) }

// EndThrift takes Thrift back.
func EndThrift() { adjust(func() { collector.thrifty = false }) }

// Spree makes this process collect garbage seldom, until done is called. It is for reading a configuration: nearly all of that
// memory is in use until the end, so a collection frees nothing. If GOGC is set in the environment, Spree does nothing.
func Spree() (done func()) {
	adjust(func() { collector.sprees++ })
	return func() { adjust(func() { collector.sprees-- }) }
}

func adjust(change func()) {
	if os.Getenv("GOGC") != "" {
		return
	}
	collector.Lock()
	defer collector.Unlock()
	switch change(); {
	case collector.sprees > 0:
		debug.SetGCPercent(spreeGrowth)
	case collector.thrifty:
		debug.SetGCPercent(thriftyGrowth)
	default:
		debug.SetGCPercent(usualGrowth)
	}
}
