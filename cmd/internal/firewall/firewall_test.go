package firewall

import "testing"

func TestAdviceIsForTheOperatorsClosedChains(t *testing.T) {
	const listing = `{"nftables": [
		{"chain": {"family": "inet", "table": "open", "name": "in", "hook": "input", "policy": "accept"}},
		{"chain": {"family": "inet", "table": "open", "name": "through", "hook": "forward", "policy": "drop"}},
		{"chain": {"family": "ip", "table": "filter", "name": "INPUT", "hook": "input", "policy": "drop"}},
		{"chain": {"family": "inet", "table": "firewalld", "name": "filter_INPUT", "hook": "input", "policy": "drop"}},
		{"chain": {"family": "inet", "table": "a$b", "name": "in", "hook": "input", "policy": "accept"}},
		{"rule": {"family": "inet", "table": "a$b", "chain": "in", "expr": [{"drop": null}]}}]}`
	const want = `On lb01, open TCP 7948, UDP 7948, VRRP (IP protocol 112).
  # with nftables; add the rules to nftables.conf too, so that they survive a reboot
  nft insert rule inet 'a$b' in tcp dport 7948 accept
  nft insert rule inet 'a$b' in udp dport 7948 accept
  nft insert rule inet 'a$b' in meta l4proto 112 accept
`
	if got := Advice("lb01", ToBalancer(7948), closedChains(listing)); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
