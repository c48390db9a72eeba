package stories_test

import (
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/solovip/solovip/health"
)

// servingSite is a site with a client. Each node's web server answers with the node's name.
type servingSite struct {
	*bootedSite
	client *machine
	slower time.Duration // how much later than a guard its check notices a failure
}

// page returns what the client gets from an address; empty: an error, or nothing.
func (s servingSite) page(addr string) string {
	out, err := exec.CommandContext(s.t.Context(), "ip", "netns", "exec", s.b.ns(s.client.name), "curl", "-fs", "--noproxy", "*", "-m", "1", "http://"+addr+"/").Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// awaitServed waits until one of these nodes serves the VIP. No node may say OK for long while nobody serves.
func (s servingSite) awaitServed(after string, by ...string) {
	s.t.Helper()
	const notices = 6 * time.Second // a check, and a peer's silence
	served := time.Now()
	s.await(strings.Join(by, " or ")+" serves after "+after, func() bool {
		asked := time.Now()
		name := s.page(s.vip)
		if name != "" {
			served = time.Now()
		} else if asked.Sub(served) > notices+s.slower {
			for _, node := range by {
				if snap := s.snapshot(node); snap.Node != "" && snap.Verdict == health.OK && s.page(s.vip) == "" {
					s.t.Errorf("after %s, %s says OK, and nobody has served for %v", after, node, asked.Sub(served))
				}
			}
		}
		return slices.Contains(by, name)
	})
}

// neverTwice fails the test if the web servers of both nodes ever run at the same time.
func (s servingSite) neverTwice() {
	stop := make(chan struct{})
	var looking sync.WaitGroup
	looking.Go(func() {
		s.b.inside(s.client.name, func() {
			for look := time.Tick(20 * time.Millisecond); ; {
				select {
				case <-stop:
					return
				case <-look:
				}
				if s.listens("n1") && s.listens("n2") && s.listens("n1") {
					s.t.Error("the service runs on both nodes")
					return
				}
			}
		})
	})
	s.t.Cleanup(func() { close(stop); looking.Wait() })
}

// listens has to be called in the client's namespace.
func (s servingSite) listens(name string) bool {
	c, err := (&net.Dialer{Timeout: 50 * time.Millisecond}).Dial("tcp4", s.addr(name)+":80")
	return err == nil && c.Close() == nil
}

// shell runs a script on a host.
func (s *bootedSite) shell(name, script string) string {
	s.t.Helper()
	return s.node(name).must("sh", "-ec", script)
}
