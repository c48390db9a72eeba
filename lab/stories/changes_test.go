package stories_test

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

// wrongEdit is a mistake that people make in a change.
type wrongEdit struct {
	name, from, to string
	named          string // what `solovip reload --all` says of it
	only           string // the one node whose file gets the edit; empty: both do
	// lossToUndo says that the correction removes or interrupts what clients may be using, so it needs --yes.
	lossToUndo bool
}

const (
	guardedByURL = "guard web {\n protects VI_1\n systemd nginx\n health http://127.0.0.1/healthz\n health_timeout 5\n}\n"
	checkedByURL = "guard web {\n health http://127.0.0.1/healthz\n health_timeout 5\n}\n"
	instanceHead = "vrrp_instance VI_1 {\n"
	vipLine      = siteVIP + "/24 dev eth0\n"
)

func withScript(command string) string {
	return "vrrp_script web {\n script \"" + command + "\"\n}\n" + instanceHead + " track_script {\n  web\n }\n"
}

// The first of each list is also loaded by force in a check, and all are in a search.
var (
	wrongWithGuard = []wrongEdit{
		{name: "a mistyped unit", from: "systemd nginx", to: "systemd ngnix", named: "no unit ngnix.service"},
		{name: "a masked unit", from: "systemd nginx", to: "systemd former", named: "masked"},
		{name: "another service's unit", from: "systemd nginx", to: "systemd other", named: "STOPS nginx.service"},
		{name: "a deleted guard", from: guardedByURL, named: "STOPS nginx.service"},
		{name: "a guard deleted on the holder", from: guardedByURL, only: "n1", named: "would differ"},
		{name: "a guard that only checks", from: " systemd nginx\n", named: "STOPS nginx.service"},
		{name: "a wrong path in its URL", from: "/healthz", to: "/helthz", named: "status 404"},
		{name: "a wrong port in its URL", from: "1/healthz", to: "1:8080/healthz", named: "connection refused"},
		{name: "a missing health program", from: "http://127.0.0.1/healthz", to: "/usr/bin/chekc", named: "rejects"},
		{name: "a failing health command", from: "http://127.0.0.1/healthz", to: "/bin/false", named: "exit status 1"},
		{name: "a wrong start command", from: "systemd nginx", to: "start /usr/bin/ngnix\n stop /bin/true", named: "cannot be run"},
		{name: "a wrong name in protects", from: "protects VI_1", to: "protects VI1", named: "rejects"},
	}
	wrongWithCheck = []wrongEdit{
		{name: "a mistyped VIP on the holder", from: siteVIP, to: siteNet + ".10", only: "n1", named: "would differ", lossToUndo: true},
		{name: "a mistyped VIP", from: siteVIP, to: siteNet + ".10", named: "STOPS SERVING " + siteVIP, lossToUndo: true},
		{name: "a VIP that is no address", from: siteVIP, to: siteVIP + "0", named: "rejects"},
		{name: "a VIP that the holder lacks", from: vipLine, to: vipLine + siteNet + ".101/24\n", only: "n2", named: "is missing"},
		{name: "a VIP on another link", from: "dev eth0", to: "dev eth1", named: "STOPS SERVING " + siteVIP},
		{name: "a mistyped interface", from: "interface eth0", to: "interface eht0", named: "no interface eht0"},
		{name: "a mistyped dev on the holder", from: "dev eth0", to: "dev eht0", only: "n1", named: "no interface eht0"},
		{name: "a mistyped tracked interface", from: instanceHead, to: instanceHead + "track_interface {\neht1\n}\n", named: "eht1"},
		{
			name: "another host's source", from: instanceHead, to: instanceHead + "mcast_src_ip " + siteNet + ".12\n",
			named: "not an address of", lossToUndo: true, // n2 owns that address and serves, so the correction interrupts it
		},
		{name: "no_accept", from: instanceHead, to: instanceHead + "no_accept\n", named: "drops the packets"},
		{name: "a router ID on one node", from: "router_id 100", to: "router_id 101", only: "n2", named: "would differ"},
		{name: "a lost brace", from: "timeout 5\n}", to: "timeout 5", only: "n2", named: "n2 rejects"},
		{name: "a mistyped keyword", from: "health_timeout", to: "helth_timeout", only: "n1", named: "n1 rejects"},
		{name: "a wrong URL on the holder", from: "/healthz", to: "/helthz", only: "n1", named: "status 404"},
		{name: "https for http", from: "http://127", to: "https://127", named: "connection refused"},
		{name: "a check that the holder lacks", from: checkedByURL, only: "n1", named: "missing the check"},
		{name: "a wrong script path", from: instanceHead, to: withScript("/usr/local/bin/chekc"), named: "script web"},
		{name: "a script that fails", from: instanceHead, to: withScript("/bin/false"), named: "n2 has a new problem"},
	}
)

// changedSite is a pair with nginx whose operator edits the files.
type changedSite struct {
	servingSite
	right            map[string]string // the files without a mistake
	served, unserved atomic.Int64      // requests of a client
}

func TestMistakesInAChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		guard string
		edits []wrongEdit
	}{"guarded": {guardedByURL, wrongWithGuard}, "checked": {checkedByURL, wrongWithCheck}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newChangedSite(t, c.guard)
			for _, edit := range c.edits {
				s.isStopped(edit)
			}
			for _, edit := range load.Variants(c.edits...) {
				s.isCorrected(edit)
			}
		})
	}
}

func newChangedSite(t *testing.T, guard string) *changedSite {
	t.Helper()
	s := &changedSite{servingSite: newWebSite(t, guard), right: map[string]string{}}
	for _, name := range siteNodes {
		s.right[name] = s.written(name, "/etc/solovip/solovip.conf")
		s.put(name, "/etc/nginx/sites-enabled/default", "server { listen 80; location ~ ^/(healthz)?$ { return 200 "+name+"; } }\n")
		s.put(name, "/etc/systemd/system/other.service", "[Service]\nExecStart=/bin/sleep infinity\n")
		s.shell(name, "ln -s /dev/null /etc/systemd/system/former.service")
		s.shell(name, "ip link add eth1 up type veth peer name far; ip link set far up")
		if guard == checkedByURL {
			s.shell(name, "systemctl start nginx")
		}
	}
	s.begin()
	var asking sync.WaitGroup
	asking.Go(func() {
		s.client.inside(func() {
			for tick := time.Tick(50 * time.Millisecond); t.Context().Err() == nil; <-tick {
				s.request(t.Context())
			}
		})
	})
	t.Cleanup(asking.Wait)
	return s
}

// request is patient, so that a busy machine loses none. The holder's token shows a move that TCP would hide.
func (s *changedSite) request(ctx context.Context) {
	const patience = 5 * time.Second
	var answer []byte
	conn, err := (&net.Dialer{Timeout: patience}).DialContext(ctx, "tcp", s.vip+":80")
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(patience)) // each error shows in the answer
		_, _ = io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n")
		answer, _ = io.ReadAll(conn)
	}
	if bytes.Contains(answer, []byte("200 OK")) {
		s.served.Add(1)
	} else {
		s.unserved.Add(1)
	}
}

func (s *changedSite) write(edit wrongEdit) {
	for name, text := range s.right {
		if cmp.Or(edit.only, name) == name {
			text = strings.Replace(text, edit.from, edit.to, 1)
		}
		s.put(name, "/etc/solovip/solovip.conf", text)
	}
}

func (s *changedSite) awaitAnswer(after string) {
	before := s.served.Load()
	s.await("the client is served after "+after, func() bool { return s.served.Load() > before+1 })
}

// isStopped makes the mistake by `reload --all`, and corrects it. The client must notice neither.
func (s *changedSite) isStopped(edit wrongEdit) {
	token := s.snapshot("n1").Claims[0].Token
	s.write(edit)
	said, err := s.node("n1").solovip("reload", "--all")
	s.t.Logf("%s:\n%s", edit.name, said)
	if err == nil || !strings.Contains(said, edit.named) {
		s.t.Errorf("%s is not stopped with %q", edit.name, edit.named)
	}
	s.write(wrongEdit{})
	s.must("n2", "reload", "--all")
	s.awaitAnswer(edit.name)
	lost := s.unserved.Swap(0)
	if now := s.snapshot("n1").Claims[0]; lost > 0 || now.Token != token {
		s.t.Fatalf("%s has cost %d requests, and %s holds with token %d", edit.name, lost, now.Holder, now.Token)
	}
}

// isCorrected loads the mistake as a script would. The correction alone has to end the outage.
func (s *changedSite) isCorrected(edit wrongEdit) {
	s.unserved.Store(0)
	s.write(edit)
	for _, name := range []string{"n2", "n1"} {
		_, _ = s.node(name).solovip("reload") // it refuses some
	}
	<-time.After(6 * time.Second) // the mistake takes its course, which for some is no outage
	lost := s.unserved.Swap(0)
	s.write(wrongEdit{})
	began := time.Now()
	args := []string{"reload", "--all"}
	if edit.lossToUndo {
		args = append(args, "--yes")
	}
	s.must("n2", args...)
	s.awaitAnswer("the correction of " + edit.name)
	s.t.Logf("%s: %d requests failed; served %v after the correction began", edit.name, lost, time.Since(began).Round(time.Second))
	s.await("n1 holds again, and all is well after "+edit.name, func() bool {
		for _, name := range siteNodes {
			_, _ = s.node(name).solovip("guard", "resume", "VI_1") // only a node whose service has failed needs it
		}
		_, err := s.node("n1").solovip("handover", "VI_1", "--to", "n1", "--yes")
		return err == nil && s.page(s.vip) == "n1"
	})
	s.awaitReady()
}
