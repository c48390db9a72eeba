package rpfilter

import (
	"encoding/binary"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Package nftables drops a whole chain if it cannot read one expression, such as `ct original`. So the rules are taken apart here,
// and it gets only the expressions that a filter has.

// genericHeader is the size of struct nfgenmsg.
const genericHeader = 4

// rulesOf returns the rules of a chain. Expressions of other kinds are nil.
func rulesOf(conn *netlink.Conn, c *nftables.Chain) ([]*nftables.Rule, error) {
	names, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_RULE_TABLE, Data: []byte(c.Table.Name + "\x00")},
		{Type: unix.NFTA_RULE_CHAIN, Data: []byte(c.Name + "\x00")},
	})
	if err != nil {
		return nil, err
	}
	answers, err := conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_GETRULE, Flags: netlink.Request | netlink.Dump},
		Data:   slices.Concat([]byte{byte(c.Table.Family), unix.NFNETLINK_V0, 0, 0}, names),
	})
	if err != nil {
		return nil, err
	}
	all := make([]*nftables.Rule, len(answers))
	for i, answer := range answers {
		if all[i], err = ruleOf(answer.Data[min(genericHeader, len(answer.Data)):], c.Table.Family); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func ruleOf(attributes []byte, family nftables.TableFamily) (*nftables.Rule, error) {
	ad, err := netlink.NewAttributeDecoder(attributes)
	if err != nil {
		return nil, err
	}
	ad.ByteOrder = binary.BigEndian
	r := &nftables.Rule{}
	for ad.Next() {
		switch ad.Type() {
		case unix.NFTA_RULE_HANDLE:
			r.Handle = ad.Uint64()
		case unix.NFTA_RULE_EXPRESSIONS:
			ad.Nested(func(list *netlink.AttributeDecoder) error {
				for list.Next() {
					list.Nested(func(one *netlink.AttributeDecoder) error {
						r.Exprs = append(r.Exprs, expressionOf(one, family))
						return nil
					})
				}
				return nil
			})
		}
	}
	return r, ad.Err()
}

// expressionOf returns an expression that filterOf looks at, or nil.
func expressionOf(ad *netlink.AttributeDecoder, family nftables.TableFamily) (e expr.Any) {
	for ad.Next() {
		switch {
		case ad.Type() == unix.NFTA_EXPR_NAME:
			e = map[string]expr.Any{"fib": &expr.Fib{}, "match": &expr.Match{}, "meta": &expr.Meta{}, "cmp": &expr.Cmp{}}[ad.String()]
		case ad.Type() == unix.NFTA_EXPR_DATA && e != nil && expr.Unmarshal(byte(family), ad.Bytes(), e) != nil:
			return nil
		}
	}
	return e
}
