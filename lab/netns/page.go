package netns

import (
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
)

// pagePort is where the nodes serve their status page.
const pagePort = 9650

// showPage makes the status page of a host available at the unix socket Job.Page, which can be reached from outside its network.
// It ends with the stage.
func (p *player) showPage(h *host) error {
	if p.job.Page == "" {
		return nil
	}
	_ = os.Remove(p.job.Page)                // of the run before
	l, err := net.Listen("unix", p.job.Page) //nolint:noctx // a local socket
	if err != nil {
		return fmt.Errorf("cannot serve the status page of %s: %w", h.Name, err)
	}
	go func() {
		for {
			outside, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				var page net.Conn
				err := h.inside(func() (err error) {
					page, err = net.Dial("tcp", net.JoinHostPort(h.Addr.String(), strconv.Itoa(pagePort))) //nolint:noctx // in the same kernel
					return err
				})
				if err != nil {
					_ = outside.Close() // the node has ended or has not started
					return
				}
				Relay(outside, page)
			}()
		}
	}()
	return nil
}

// Relay passes data on between two connections until one of them ends, and closes both.
func Relay(a, b net.Conn) {
	var both sync.WaitGroup
	for _, way := range [][2]net.Conn{{a, b}, {b, a}} {
		both.Go(func() {
			_, _ = io.Copy(way[0], way[1]) // an error is an end, too
			_ = a.Close()
			_ = b.Close()
		})
	}
	both.Wait()
}
