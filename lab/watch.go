package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/lab/netns"
)

// betweenRuns is what a browser gets while no node runs. It asks again each second.
const betweenRuns = "HTTP/1.1 200 OK\r\nContent-Type: text/html; charset=utf-8\r\nRefresh: 1\r\nConnection: close\r\n\r\n" +
	"<!DOCTYPE html><title>solovip</title><p>The next run begins in a moment.</p>\n"

// watched serves the status page of the node that runs at the moment, so that a browser shows one run after the other.
type watched struct {
	dir    string // of socket
	socket string // where the run shows its page
	l      net.Listener
	first  chan struct{} // closed when a browser has come
}

func pageFlag() cli.Flag {
	return &cli.StringFlag{Name: "page", Usage: "serve the status page of each scenario's last node (usually n2) at " +
		"`ADDRESS:PORT`; the scenarios start when a browser opens the page, and run one at a time"}
}

// watch shows the runs in a browser, one after the other. It waits until one has opened the page.
func (p *program) watch(ctx context.Context, at string, progress io.Writer) (*watched, error) {
	w, err := newWatched(ctx, at)
	if err != nil {
		return nil, err
	}
	p.jobs = 1
	for _, r := range p.runs {
		r.page = w.socket
	}
	_, _ = fmt.Fprintf(progress,
		"Open http://%s in a browser to watch the status page of one of the lab's nodes. The first scenario starts when you do.\n",
		w.l.Addr())
	select {
	case <-w.first:
		return w, nil
	case <-ctx.Done():
		w.close()
		return nil, errors.New("interrupted")
	}
}

// newWatched listens at an address, HOST:PORT.
func newWatched(ctx context.Context, at string) (*watched, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", at)
	if err != nil {
		return nil, fmt.Errorf("cannot serve the status page for --page: %w", err)
	}
	dir, err := os.MkdirTemp("", "solovip-page-")
	if err != nil {
		_ = l.Close()
		return nil, fmt.Errorf("cannot serve the status page for --page: %w", err)
	}
	w := &watched{dir: dir, socket: filepath.Join(dir, "page.sock"), l: l, first: make(chan struct{})}
	go w.serve()
	return w, nil
}

func (w *watched) serve() {
	var once sync.Once
	for {
		browser, err := w.l.Accept()
		if err != nil {
			return
		}
		once.Do(func() { close(w.first) })
		go func() {
			page, err := net.Dial("unix", w.socket) //nolint:noctx // a local socket
			if err != nil {
				_, _ = io.WriteString(browser, betweenRuns) // an error means that the browser is gone
				_ = browser.Close()
				return
			}
			netns.Relay(browser, page)
		}()
	}
}

func (w *watched) close() {
	_ = w.l.Close()
	_ = os.RemoveAll(w.dir)
}
