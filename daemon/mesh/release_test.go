package mesh

import (
	"bytes"
	"net"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/testing/await"
)

// Packets of a release that cannot talk to this one are told apart from those of another cluster and of other programs.
func TestOtherReleaseIsRecognised(t *testing.T) {
	labelled := func(label string) []byte {
		b, err := memberlist.AddLabelHeaderToPacket([]byte("sealed by memberlist"), label)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for name, c := range map[string]struct {
		packet func(cluster string) []byte
		want   Event // nil: none
	}{
		"format 1":             {labelled, OtherRelease{Name: "lb02"}},
		"a later envelope":     {func(string) []byte { return []byte{envelopeMagic, envelopeVersion + 1, 0, 0} }, OtherRelease{Name: "lb02", Newer: true}},
		"another program's":    {func(string) []byte { return labelled("consul") }, nil},
		"an envelope of noise": {func(string) []byte { return []byte{envelopeMagic, 0, 0, 0} }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			peers := loopbackPeers(t, "lb01", "lb02")
			lb01 := start(t, configOf(peers, 0))
			conn, err := net.DialUDP("udp", &net.UDPAddr{IP: peers[1].Addr.AsSlice()}, net.UDPAddrFromAddrPort(lb01.cfg.Bind))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			await.That(t, "packets are counted", func() bool {
				_, _ = conn.Write(c.packet(lb01.cfg.Cluster)) // it fails until the mesh listens
				counts := lb01.Counts()
				return await.Seen(t, counts.OtherCluster+counts.Newer) > 10
			})
			if c.want != nil {
				lb01.await(t, 0, "the release is reported", func(e Event) bool { return e == c.want })
			}
			for _, e := range lb01.since(0) {
				if e != c.want {
					t.Errorf("reported: %#v", e)
				}
			}
		})
	}
}

// A later release may keep the envelope, and change the messages in it.
func TestNewerMessageIsRecognised(t *testing.T) {
	both := startAll(t, "lb01", "lb02")
	lb01, lb02 := both[0], both[1]
	mark, to := lb01.mark(), lb02.peer("lb01")
	if err := lb02.port.send(lb02.envelop(to, word, []byte{(wireVersion+1)<<4 | byte(kindReports), '{', '}'}), to.to); err != nil {
		t.Fatal(err)
	}
	lb01.await(t, mark, "the release is reported", func(e Event) bool { return e == OtherRelease{Name: "lb02", Newer: true} })
}

func TestKeyFileOfALaterFormat(t *testing.T) {
	text := OneKey(bytes.Repeat([]byte{7}, keyBytes)).Text()
	if _, err := ParseKeys(append([]byte("format 3\n"), text...)); err != nil {
		t.Errorf("format 3: %v", err)
	}
	if _, err := ParseKeys(append([]byte("format 99\n"), text...)); !format.Refused(err) {
		t.Errorf("format 99: %v", err)
	}
}
