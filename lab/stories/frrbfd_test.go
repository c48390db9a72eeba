package stories_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/checks/bfd"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// trackFRRConf has an instance that holds its VIP only while a session is up. It needs the addresses of the neighbour and of the node.
// Its two intervals differ from each other and from those of FRR, so that FRR would show it if solovip mixed them up.
const trackFRRConf = `bfd_instance router {
    neighbor_ip %s
    source_ip %s
    min_tx 200
    min_rx 250
    multiplier 6
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.0.2.100/24
    }
    track_bfd {
        router
    }
}
`

// longerThanDetection is enough time for either side to give up a session whose packets it ignores. Both wait for 6 times 300 ms.
const longerThanDetection = 4 * time.Second

// frrSession is an entry of FRR's `show bfd peers json`. The remote values are those that solovip has sent.
type frrSession struct {
	Status           string `json:"status"`
	Diagnostic       string `json:"diagnostic"`
	RemoteDiagnostic string `json:"remote-diagnostic"`
	RemoteTransmit   int    `json:"remote-transmit-interval"`
	RemoteReceive    int    `json:"remote-receive-interval"`
	RemoteMultiplier int    `json:"remote-detect-multiplier"`
}

// bfdPair is a solovip node that has a BFD session with FRR.
type bfdPair struct {
	lan    *cluster.Network
	node   *cluster.Host
	router *frrRouter
}

// TestBFDWithFRR breaks a BFD session with FRR in each direction, and ends it from each side. Both sides have to notice each time,
// and the VIP has to follow the session.
func TestBFDWithFRR(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.Cluster)
	needs.Programs(t, "nft")
	t.Run("IPv4", func(t *testing.T) {
		t.Parallel()
		newBFDPair(t).play("192.0.2.11", "192.0.2.12")
	})
	t.Run("IPv6", func(t *testing.T) {
		t.Parallel()
		p := newBFDPair(t)
		p.node.Shell("ip address add 2001:db8::11/64 dev eth0 nodad")
		p.router.Shell("ip address add 2001:db8::12/64 dev eth0 nodad")
		p.play("2001:db8::11", "2001:db8::12")
	})
}

func newBFDPair(t *testing.T) bfdPair {
	t.Helper()
	lan := cluster.NewNetwork(t, "192.0.2")
	return bfdPair{lan: lan, node: lan.Add("solovip", 11), router: newFRRRouter(t, lan, 12)}
}

// play starts both sides on these addresses, and takes the session through all its failures.
func (p bfdPair) play(nodeAddr, routerAddr string) {
	const controlPackets = "udp dport 3784"
	peer := "peer " + nodeAddr + " local-address " + routerAddr
	p.router.startDaemon(frrBFD, "bfd\n "+peer+"\n  transmit-interval 300\n  receive-interval 300\n  detect-multiplier 6\n")
	p.node.Write(cluster.ConfFile, fmt.Sprintf(trackFRRConf, routerAddr, nodeAddr), 0o644)
	p.node.StartNode()
	p.lan.Await("the session comes up", p.isUp)
	p.lan.Never(longerThanDetection, "the session goes down without a fault", func() bool { return !p.isUp() })

	restore := dropIncoming(p.node, controlPackets)
	p.lan.Await("solovip misses FRR's packets, and tells FRR so", func() bool {
		s := p.onFRR()
		return p.nodeIsDown(routerAddr+" is unreachable") && s.Status != "up" && s.RemoteDiagnostic == "control detection time expired"
	})
	restore()
	p.lan.Await("the session returns when solovip receives again", p.isUp)

	restore = dropIncoming(p.router.Host, controlPackets)
	p.lan.Await("FRR misses solovip's packets, and tells solovip so", func() bool {
		s := p.onFRR()
		return p.nodeIsDown(routerAddr+" does not receive this host's packets") && s.Diagnostic == "control detection time expired"
	})
	restore()
	p.lan.Await("the session returns when FRR receives again", p.isUp)

	p.router.vtysh(frrBFD, "configure", "bfd", peer, "shutdown")
	p.lan.Await("solovip learns that FRR has shut the session down", func() bool { return p.nodeIsDown(bfd.Signaled.String()) })
	p.router.vtysh(frrBFD, "configure", "bfd", peer, "no shutdown")
	p.lan.Await("the session returns when FRR enables it", p.isUp)

	p.node.Stop()
	p.lan.Await("FRR learns that solovip has stopped", func() bool {
		s := p.onFRR()
		return s.Status == "down" && s.RemoteDiagnostic == "administratively down"
	})
}

func (p bfdPair) onFRR() frrSession { return frrShow[frrSession](p.router, frrBFD, "show bfd peers") }

// isUp reports whether both sides have the session up, FRR has learnt solovip's timers, and the node holds the VIP.
func (p bfdPair) isUp() bool {
	s := p.onFRR()
	hasTimers := s.RemoteTransmit == 200 && s.RemoteReceive == 250 && s.RemoteMultiplier == 6
	snapshot, _ := p.node.Status()
	return s.Status == "up" && hasTimers && len(snapshot.BFD) == 1 && snapshot.BFD[0].Up && p.node.Has("192.0.2.100")
}

// nodeIsDown reports whether solovip shows the session as down for this reason, and has released the VIP.
func (p bfdPair) nodeIsDown(why string) bool {
	snapshot, _ := p.node.Status()
	return len(snapshot.BFD) == 1 && !snapshot.BFD[0].Up && snapshot.BFD[0].Why == why && !p.node.Has("192.0.2.100")
}
