package power

import (
	"context"
	"sync"
)

// Many power switches allow only one session at a time, so a test that is logged in could make a real fencing fail. The type in this file
// lets a test use the devices only while nothing else does, and ends the test as soon as something else needs them.

// sessions coordinates the tests of fence agents with their real use. The zero value is ready.
type sessions struct {
	mu      sync.Mutex // guards the fields below
	uses    int        // how many real calls are running or waiting
	endTest func()     // kills the running test and waits for its end; nil if no test runs
}

// use calls do, after it has ended a test that may be running.
func (s *sessions) use(do func()) {
	s.mu.Lock()
	s.uses++
	endTest := s.endTest
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.uses--
	}()
	if endTest != nil {
		endTest()
	}
	do()
}

// test calls do unless the agents are in real use. It reports whether do has run without being interrupted. Only one goroutine may call it.
func (s *sessions) test(ctx context.Context, do func(context.Context)) (completed bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	free := s.begin(func() {
		cancel()
		<-ended
	})
	if !free {
		return false
	}
	do(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endTest = nil
	return ctx.Err() == nil
}

func (s *sessions) begin(endTest func()) (free bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.uses == 0 {
		s.endTest = endTest
	}
	return s.uses == 0
}
