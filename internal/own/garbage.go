package own

import (
	"os"
	"runtime/debug"
	"sync"
	"time"
)

// By how many percent the heap may grow between two collections of garbage.
const (
	usualGrowth   = 100 // the default of Go
	thriftyGrowth = 40
	hurriedGrowth = 200
)

// garbage says how often this process collects garbage.
var garbage struct { //nolint:gochecknoglobals // a process has one collector
	sync.Mutex
	thrifty bool
	hurried int // how many are in a hurry
}

// Thrift makes this process collect garbage more often from now on, so that it needs less memory. It is for a process that
// makes little garbage. If GOGC is set in the environment, Thrift and Hurry do nothing.
func Thrift() { collect(func() { garbage.thrifty = true }) }

// applying is how long a hurry lasts after the reading. At its end a collection is usually due, which must not delay the new
// configuration.
const applying = time.Second

// Hurry makes this process collect garbage less often until shortly after done is called. It is for reading a configuration: nearly
// all that is allocated meanwhile is still in use, so collections would find little.
func Hurry() (done func()) {
	collect(func() { garbage.hurried++ })
	return func() { time.AfterFunc(applying, func() { collect(func() { garbage.hurried-- }) }) }
}

// awaitCalm returns when nobody is in a hurry. A collection must not delay a reload.
func awaitCalm() {
	for {
		garbage.Lock()
		calm := garbage.hurried == 0
		garbage.Unlock()
		if calm {
			return
		}
		time.Sleep(applying)
	}
}

// collect makes a change to garbage, and applies it.
func collect(change func()) {
	garbage.Lock()
	defer garbage.Unlock()
	change()
	switch {
	case os.Getenv("GOGC") != "":
	case garbage.hurried > 0:
		debug.SetGCPercent(hurriedGrowth)
	case garbage.thrifty:
		debug.SetGCPercent(thriftyGrowth)
	default:
		debug.SetGCPercent(usualGrowth)
	}
}
