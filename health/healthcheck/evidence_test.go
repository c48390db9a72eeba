package healthcheck

import (
	"testing"
	"time"
)

// clients returns a sample in which each of count connections has these counters.
func clients(count int, delivered, received int) Connections {
	sample := Connections{}
	for id := range count {
		sample[ConnectionID(id)] = ByteCounts{Delivered: uint64(delivered), Received: uint64(received)}
	}
	return sample
}

func TestWhichTrafficShowsService(t *testing.T) {
	downloads := func(count int) func(int) Connections {
		return func(second int) Connections { return clients(count, second, 1) }
	}
	pages := func(second int) Connections { return clients(9, second, second) }
	// The request arrives in one second, and the proxy's error page goes out two seconds later.
	latePages := func(second int) Connections { return clients(9, (second+1)/3, second/3) }
	handshakes := func(second int) Connections {
		return Connections{ConnectionID(second / 2): {Delivered: uint64(second), Received: uint64(second)}}
	}
	refusal := Failure{Cause: Refused}
	for name, c := range map[string]struct {
		check, extra Failure
		traffic      func(second int) Connections
		from         int // the second from which the evidence is looked at, for ten seconds
		want         bool
	}{
		"pages while the check times out":    {check: TimedOut(), extra: TimedOut(), traffic: pages, want: true},
		"new connections only":               {check: TimedOut(), extra: TimedOut(), traffic: handshakes},
		"pages while the check gets 503":     {check: ErrorStatus(503), extra: ErrorStatus(503), traffic: pages},
		"pages while the extra gets 504":     {check: TimedOut(), extra: ErrorStatus(504), traffic: pages},
		"late error pages":                   {check: TimedOut(), extra: ErrorStatus(504), traffic: latePages},
		"a download while the extra get 504": {check: TimedOut(), extra: ErrorStatus(504), traffic: downloads(1), from: 90, want: true},
		"one download beside 502":            {check: ErrorStatus(502), extra: ErrorStatus(502), traffic: downloads(1)},
		"many downloads beside 502":          {check: ErrorStatus(502), extra: ErrorStatus(502), traffic: downloads(4), want: true},
		"a minute without a good answer":     {check: ErrorStatus(502), extra: ErrorStatus(502), traffic: downloads(4), from: 61},
		"a good answer to the extra":         {check: ErrorStatus(502), traffic: downloads(0), from: 90, want: true},
		"a refused connection":               {check: refusal, extra: refusal, traffic: downloads(9)},
	} {
		var e Evidence
		run := Run{Check: Check{Interval: time.Second}}
		got := false
		for second := range c.from + 10 {
			judged := e.Judge(run, c.check, c.traffic(second))
			got = got || (second >= c.from && judged.ServesClients)
			for _, send := e.ExtraRequest(run, c.check); send; {
				send = e.ExtraDone(c.extra)
			}
		}
		if got != c.want {
			t.Errorf("%s: clients count as served: %v, want %v", name, got, c.want)
		}
	}
}

func TestExtraRequestsAreLimited(t *testing.T) {
	url, command := Run{}, Run{Check: Check{Endpoint: Command([]string{"/bin/true"})}}
	for name, c := range map[string]struct {
		run          Run
		check, extra Failure
		want         int
	}{
		"errors":        {url, ErrorStatus(502), ErrorStatus(502), mostExtras},
		"a good answer": {url, ErrorStatus(502), Failure{}, 1},
		"a timeout":     {url, TimedOut(), TimedOut(), 1},
		"status 404":    {url, ErrorStatus(404), Failure{}, 0},
		"a command":     {command, TimedOut(), Failure{}, 0},
	} {
		var e Evidence
		sent := 0
		for _, send := e.ExtraRequest(c.run, c.check); send; send = e.ExtraDone(c.extra) {
			sent++
			if _, second := e.ExtraRequest(c.run, c.check); second {
				t.Errorf("%s: two extra requests are under way", name)
			}
		}
		if sent != c.want {
			t.Errorf("%s: %d extra requests, want %d", name, sent, c.want)
		}
	}
}
