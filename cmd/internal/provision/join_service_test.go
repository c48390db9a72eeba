package provision

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/cable"
)

func TestJoinStopsAtACheckThatCouldNeverPass(t *testing.T) {
	const web, dns, redirect = "http://127.0.0.1/", "dns://127.0.0.1/example.com", "nft 'table ip site { chain out { " +
		"type nat hook output priority -100; ip daddr 127.0.0.1 tcp dport 80 redirect to :8080; }; }'"
	for name, row := range map[string]struct{ check, listeners, host, stops, warns string }{
		"on the VIP":              {check: web, listeners: "tcp/10.9.0.100:80", stops: "listen on 127.0.0.1:80 too"},
		"UDP on the VIP":          {check: dns, listeners: "udp/10.9.0.100:53", stops: "listen on 127.0.0.1:53 too"},
		"UDP on loopback, too":    {check: dns, listeners: "udp/10.9.0.100:53 udp/127.0.0.1:53"},
		"on loopback, too":        {check: web, listeners: "tcp/10.9.0.100:80 tcp/127.0.0.1:80"},
		"on all addresses":        {check: web, listeners: "tcp/0.0.0.0:80"},
		"reached by DNAT":         {check: web, listeners: "tcp/10.9.0.100:80 tcp/127.0.0.1:8080", host: redirect},
		"on the host's address":   {check: web, listeners: "tcp/10.9.0.1:80", warns: "listens on 10.9.0.1, but not on 127.0.0.1"},
		"not started":             {check: web, warns: "nothing on this host listens on port 80"},
		"another port on the VIP": {check: web, listeners: "tcp/10.9.0.100:81", warns: "nothing on this host listens on port 80"},
		"no check":                {listeners: "tcp/10.9.0.100:80"},
	} {
		t.Run(name, func(t *testing.T) {
			cable.Pair(t)
			cable.Run(t, "sh", "-ec", "ip link set lo up; echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind; "+row.host)
			for listener := range strings.FieldsSeq(row.listeners) {
				listen(t, listener)
			}
			var said strings.Builder
			j := joiner{Host: Host{Out: &said}, cfg: &config.Config{}}
			j.got.Offer.Preset = preset.Preset{VIPs: []preset.VIP{{Addr: netip.MustParseAddr("10.9.0.100")}}, RouterID: 1, Check: row.check}
			var stopped string
			if err := j.checkServiceListens(t.Context()); err != nil {
				stopped = err.Error()
			}
			for _, text := range [][2]string{{stopped, row.stops}, {said.String(), row.warns}} {
				if got, want := text[0], text[1]; (got == "") != (want == "") || !strings.Contains(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		})
	}
}

// listen opens a socket, given as tcp/ADDRESS:PORT or udp/ADDRESS:PORT, until the test ends.
func listen(t *testing.T, listener string) {
	t.Helper()
	var socket io.Closer
	var err error
	if network, at, _ := strings.Cut(listener, "/"); network == "tcp" {
		socket, err = new(net.ListenConfig).Listen(t.Context(), network, at)
	} else {
		socket, err = new(net.ListenConfig).ListenPacket(t.Context(), network, at)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
}
