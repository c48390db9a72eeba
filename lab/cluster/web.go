package cluster

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// Transport makes HTTP requests from the host, each on a new connection.
func (h *Host) Transport() *http.Transport {
	dial := func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		var dialing sync.WaitGroup
		dialing.Go(func() {
			err = h.enter()
			if err == nil {
				conn, err = new(net.Dialer).DialContext(ctx, network, address)
			}
		})
		dialing.Wait()
		return conn, err
	}
	return &http.Transport{DialContext: dial, DisableKeepAlives: true}
}

// WebClient keeps asking for a page, and measures for how long it gets none.
type WebClient struct {
	mu       sync.Mutex // guards the fields below
	answered time.Time  // when the last request succeeded
	failed   bool       // one has failed since
	longest  time.Duration
}

// Browse asks for a URL from this host twenty times a second until the test ends.
func (h *Host) Browse(url string) *WebClient {
	h.tb.Helper()
	request, err := http.NewRequestWithContext(h.tb.Context(), http.MethodGet, url, http.NoBody)
	if err != nil {
		h.tb.Fatal(err)
	}
	client := http.Client{Transport: h.Transport(), Timeout: 250 * time.Millisecond}
	w := &WebClient{answered: time.Now()}
	go func() {
		for tick := time.Tick(50 * time.Millisecond); request.Context().Err() == nil; <-tick {
			answer, err := client.Do(request)
			if err == nil {
				_ = answer.Body.Close() // only the status counts
			}
			w.note(err == nil && answer.StatusCode == http.StatusOK)
		}
	}()
	return w
}

func (w *WebClient) note(served bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if served && w.failed { // a client that was only slow itself has seen no outage
		w.longest = max(w.longest, time.Since(w.answered))
	}
	if served {
		w.answered = time.Now()
	}
	w.failed = !served
}

// Outage returns the longest time without an answer that is over, and when the last answer came.
func (w *WebClient) Outage() (longest time.Duration, answered time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.longest, w.answered
}
