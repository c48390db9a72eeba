package gate

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/nftcheck"
)

// answerLimit is the timeout for the kernel's answer. The kernel answers before the send returns, so a
// timeout means that an answer was lost.
const answerLimit = time.Second

// sendBuffer is the size of the send buffer in bytes, enough for a transaction of about ten thousand VIPs. In a
// container without CAP_NET_ADMIN in the initial user namespace, the system's limit applies (net.core.wmem_max). That
// is enough for hundreds of VIPs; the kernel refuses larger transactions as a whole.
const sendBuffer = 4 << 20

// socket is a netlink socket in the network namespace of the thread that opened it. Commands
// are collected in Conn until flush.
type socket struct {
	*nftables.Conn
	raw *netlink.Conn
}

func dial() (*socket, error) {
	s := &socket{}
	c, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(raw *netlink.Conn) error {
		s.raw = raw
		if err := raw.SetWriteBuffer(sendBuffer); err != nil {
			return err
		}
		return raw.SetReadDeadline(time.Now().Add(answerLimit))
	}))
	if err != nil {
		return nil, fmt.Errorf("cannot open a netlink socket: %w", hint(err))
	}
	s.Conn = c
	return s, nil
}

// flush sends the collected commands as one transaction and waits for all answers.
func (s *socket) flush() error {
	if err := s.raw.SetReadDeadline(time.Now().Add(answerLimit)); err != nil {
		return err
	}
	return hint(nftcheck.First(s.Flush()))
}

func (s *socket) close() {
	_ = s.CloseLasting() // nothing is pending, so an error does not matter
}

// members returns the addresses in a set, sorted. The error is fs.ErrNotExist if the set does not exist.
func (s *socket) members(set *nftables.Set, k kind) ([]netip.Addr, error) {
	if _, err := s.ListTableOfFamily(set.Table.Name, set.Table.Family); err != nil {
		return nil, hint(err)
	}
	sets, err := s.GetSets(set.Table)
	if err != nil {
		return nil, hint(err)
	}
	named := func(other *nftables.Set) bool { return other.Name == set.Name }
	if !slices.ContainsFunc(sets, named) {
		return nil, fs.ErrNotExist
	}
	elems, err := s.GetSetElements(set)
	if err != nil {
		return nil, hint(err)
	}
	var addrs []netip.Addr
	for _, e := range elems {
		if a, ok := k.addr(e.Key); ok {
			addrs = append(addrs, a)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return addrs, nil
}

// listing is a chain in the kernel's own bytes, without handles and counts. The bytes are not parsed, because others may
// put expressions into a rule that package nftables skips or refuses.
type listing struct {
	head  string   // type, hook, priority and policy
	rules []string // the expressions of each
}

// listing reads a chain. The error is fs.ErrNotExist if the chain does not exist.
func (s *socket) listing(ch *nftables.Chain) (listing, error) {
	heads, err := s.get(ch, unix.NFT_MSG_GETCHAIN, 0, unix.NFTA_CHAIN_NAME, unix.NFTA_CHAIN_TYPE, unix.NFTA_CHAIN_HOOK, unix.NFTA_CHAIN_POLICY)
	if err != nil {
		return listing{}, err
	}
	rules, err := s.get(ch, unix.NFT_MSG_GETRULE, netlink.Dump, unix.NFTA_RULE_CHAIN, unix.NFTA_RULE_EXPRESSIONS)
	return listing{strings.Join(heads, ""), rules}, err
}

// get sends a request with the chain's name in the attribute named. It returns the wanted attributes of each answer.
func (s *socket) get(ch *nftables.Chain, request netlink.HeaderType, flags netlink.HeaderFlags, named uint16, wanted ...uint16) ([]string, error) {
	names, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_CHAIN_TABLE, Data: []byte(ch.Table.Name + "\x00")}, // NFTA_RULE_TABLE has the same number
		{Type: named, Data: []byte(ch.Name + "\x00")},
	})
	if err != nil {
		return nil, err
	}
	header := []byte{byte(ch.Table.Family), unix.NFNETLINK_V0, 0, 0} // struct nfgenmsg
	answers, err := s.raw.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | request, Flags: netlink.Request | flags},
		Data:   slices.Concat(header, names),
	})
	if err != nil {
		return nil, hint(err)
	}
	all := make([]string, len(answers))
	for i, answer := range answers {
		ad, err := netlink.NewAttributeDecoder(answer.Data[min(len(header), len(answer.Data)):])
		if err != nil {
			return nil, err
		}
		for ad.Next() {
			if slices.Contains(wanted, ad.Type()) {
				all[i] += string(ad.Bytes())
			}
		}
	}
	return all, nil
}

func isNotThere(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// hint adds the remedy to errors that have one.
func hint(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w (nftables needs CAP_NET_ADMIN)", err)
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EPROTONOSUPPORT), errors.Is(err, unix.EAFNOSUPPORT):
		return fmt.Errorf("%w (does this kernel have nf_tables with the inet and arp families?)", err)
	}
	return err
}
