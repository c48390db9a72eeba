package netns

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"

	"github.com/solovip/solovip/lab/verify"
)

// gateLook is the interval at which the nodes' gates are read. Reports show them, but they do not affect the verdict.
const gateLook = 10 * time.Millisecond

// gateRest is how many looks are skipped on a node whose kernel has no gate.
const gateRest = 10

// gateEye reads from the nodes' kernels whether a gate lets the VIPs through. On a node without a gate it sees nothing.
type gateEye struct {
	nodes []*host
	vips  []netip.Addr
	armed []*nftables.Set // one for each family of the VIPs

	conns []*nftables.Conn // by node; nil: not open yet
	rests []int            // by node: how many looks are still to be skipped
}

func newGateEye(nodes []*host, vips []netip.Addr) *gateEye {
	table := &nftables.Table{Name: "solovip", Family: nftables.TableFamilyINet}
	sets := []*nftables.Set{{Name: "armed", Table: table}}
	if slices.ContainsFunc(vips, netip.Addr.Is6) {
		sets = append(sets, &nftables.Set{Name: "armed6", Table: table})
	}
	return &gateEye{nodes: nodes, vips: vips, conns: make([]*nftables.Conn, len(nodes)), rests: make([]int, len(nodes)), armed: sets}
}

// run reads the gates until ctx is done.
func (e *gateEye) run(ctx context.Context, o *observer) error {
	defer func() {
		for i := range e.nodes {
			e.drop(i)
		}
	}()
	return steadily(ctx, gateLook, func() error {
		for i, h := range e.nodes {
			at := o.now()
			armed, err := e.look(i)
			if err != nil {
				return fmt.Errorf("cannot read the nftables rules that block an expired VIP on %s: %w", h.Name, err)
			}
			for vip, addr := range e.vips {
				o.recordOf(vip, func(r *verify.Recorder) {
					if slices.Contains(armed, addr) {
						r.Open(verify.Gate, h.Name, at)
					} else {
						r.Close(verify.Gate, h.Name, at)
					}
				})
			}
		}
		return nil
	})
}

// look returns the addresses that a node's gate lets through. The kernel may still list an element that has expired,
// with no time left. If the set does not exist, or disappears just now, nothing is armed.
func (e *gateEye) look(i int) ([]netip.Addr, error) {
	if e.rests[i] > 0 {
		e.rests[i]--
		return nil, nil
	}
	if e.conns[i] == nil {
		conn, err := nftables.New(nftables.WithNetNSFd(e.nodes[i].ns), nftables.AsLasting())
		if err != nil {
			return nil, err
		}
		e.conns[i] = conn
	}
	var armed []netip.Addr
	for _, set := range e.armed {
		elements, err := e.conns[i].GetSetElements(set)
		if err != nil {
			e.drop(i) // there may be an unread answer in the connection
			e.rests[i] = gateRest
			return nil, nil //nolint:nilerr // the library hides which error it was
		}
		for _, el := range elements {
			switch addr, ok := netip.AddrFromSlice(el.Key); {
			case !ok || el.Expires <= 0:
			case addr.IsUnspecified():
				armed = append(armed, e.sharing(i, set)...)
			default:
				armed = append(armed, addr)
			}
		}
	}
	return armed, nil
}

// sharing returns the addresses for which the unspecified one stands in a set of armed addresses.
func (e *gateEye) sharing(i int, armed *nftables.Set) (all []netip.Addr) {
	elements, _ := e.conns[i].GetSetElements(&nftables.Set{Table: armed.Table, Name: strings.Replace(armed.Name, "armed", "shared", 1)}) // the next look fails, too
	for _, el := range elements {
		if addr, ok := netip.AddrFromSlice(el.Key); ok {
			all = append(all, addr)
		}
	}
	return all
}

func (e *gateEye) drop(i int) {
	if e.conns[i] != nil {
		_ = e.conns[i].CloseLasting() // it was only read
		e.conns[i] = nil
	}
}
