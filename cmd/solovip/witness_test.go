package main

import (
	"bytes"
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// stopper ends a watch when it has been written to several times.
type stopper struct {
	text  []byte
	after int
	stop  func()
}

// Write implements io.Writer.
func (s *stopper) Write(p []byte) (int, error) {
	if s.after--; s.after == 0 {
		s.stop()
	}
	s.text = append(s.text, p...)
	return len(p), nil
}

// On a witness, status shows problems first, and distinguishes clusters with the same name.
func TestStatusOfWitness(t *testing.T) {
	dir := t.TempDir()
	socket, err := control.Listen(control.WitnessDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	member := []control.WitnessMember{{Name: "lb01", Address: netip.MustParseAddr("10.0.0.11"), HeardMS: -1}}
	tells := []control.WitnessMember{{
		Name: "lb02", Address: netip.MustParseAddr("10.0.0.12"), HeardMS: 5, Alive: true, Version: "1.2.3",
		Claims: []arbiter.ClaimReport{{Claim: "web", State: "MASTER", Holds: true, Priority: 150, Token: 7}, {Claim: "mail", State: "FAULT", Priority: 150, Token: 2, Barred: "interface eth1 is down"}},
	}}
	s := control.Server{Witness: func() control.WitnessSnapshot {
		return control.WitnessSnapshot{
			Version: "1.2.3", Etcd: []string{"https://10.0.0.13:2379"}, Problems: []string{"core.conf:2:5: unknown keyword"},
			Clusters: []control.WitnessCluster{{
				Name: "edge", ID: "1f", Members: tells, Claims: []control.WitnessClaim{{Name: "web", Holders: []string{"lb02"}}, {Name: "mail"}},
				Judgement: status.Judgement{Problems: []health.Problem{{Kind: health.NoHolder, Level: health.Down, Claim: "mail", Text: "nobody is known to hold it"}}},
			}, {Name: "edge", ID: "2e", Members: member}},
		}
	}}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, socket) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	var out, errOut bytes.Buffer
	if code := run(t.Context(), []string{"solovip", "status", "--run-dir", dir}, &out, &errOut); code != exitDown {
		t.Fatalf("exit status %d: %s", code, &errOut)
	}
	want := `DOWN: mail: nobody is known to hold it (cluster edge)
DEGRADED: core.conf:2:5: unknown keyword
  next  1. solovip config check
        2. correct the configuration, then: systemctl reload solovip-witness
some or all clients are NOT being served, as far as the witness can tell

CLUSTER  RESOURCE GROUP  HELD BY  VIP
edge:1f  web             lb02     -
edge:1f  mail            NOBODY   -

CLUSTER  MEMBER  ADDRESS    REACHABLE  LAST MESSAGE  VERSION  REPORTS
edge:1f  lb02    10.0.0.12  yes        5 ms ago      1.2.3    web MASTER HOLDS prio 150 token 7
edge:1f                                                       mail FAULT prio 150 token 2, would not take the VIP: interface eth1 is down
edge:2e  lb01    10.0.0.11  NO         never         -        -

witness of 2 clusters (solovip 1.2.3); etcd at https://10.0.0.13:2379
`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
	watch, stop := context.WithCancel(t.Context())
	again := &stopper{after: 2, stop: stop}
	if code := run(watch, []string{"solovip", "status", "--watch", "--run-dir", dir}, again, &errOut); code != 0 || strings.Count(string(again.text), want) != 2 {
		t.Errorf("status --watch on a witness: %d, %s\n%s", code, &errOut, again.text)
	}
	out.Reset()
	if code := run(t.Context(), []string{"solovip", "fence", "status", "--run-dir", dir}, &out, &errOut); code != exitDown || out.String() != want {
		t.Errorf("fence status on a witness: %d, %s\n%s", code, &errOut, &out)
	}
	for _, command := range [][]string{{"fence", "why"}, {"member", "list"}} {
		code, _, said := solovip(t, append(command, "--run-dir", dir)...)
		if code != exitUsage || !strings.Contains(said, "--cluster: edge:1f, edge:2e") {
			t.Errorf("%v on a witness of two clusters: %d, %s", command, code, said)
		}
	}
	for _, command := range [][]string{{"handover", "web", "--to", "lb01", "-y"}, {"standby", "off"}} {
		errOut.Reset()
		if code := run(t.Context(), append(append([]string{"solovip"}, command...), "--run-dir", dir), &out, &errOut); code != exitFailed || !strings.Contains(errOut.String(), "this host runs a witness, not a node") {
			t.Errorf("%v on a witness: %d, %s", command, code, &errOut)
		}
	}
}
