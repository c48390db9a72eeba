package firewall

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/tool"
)

// This file finds out which firewalls are active on this host, so that the operator is shown only the commands for those.

// answerTimeout is how long each firewall's program may take to answer.
const answerTimeout = 20 * time.Second

// Running returns the firewalls that filter the incoming traffic on an interface of this host. It detects neither plain iptables nor a
// firewall outside the host. If a firewall's program times out, that firewall may be active, so it is included with a note.
func Running(ctx context.Context, iface string) []Firewall {
	d := detector{timeout: answerTimeout}
	return d.detect(ctx, iface)
}

// detector asks the programs of the firewalls, and collects what it finds.
type detector struct {
	timeout time.Duration
	found   []Firewall
}

func (d *detector) detect(ctx context.Context, iface string) []Firewall {
	if state, _ := d.ask(ctx, firewalld{}, "firewall-cmd", "--state"); state == "running" {
		zone, timedOut := d.ask(ctx, firewalld{}, "firewall-cmd", "--get-zone-of-interface="+iface)
		if !timedOut {
			d.found = append(d.found, firewalld{zone: zone})
		}
	}
	if status, _ := d.ask(ctx, ufw{}, "ufw", "status"); strings.HasPrefix(status, "Status: active") {
		d.found = append(d.found, ufw{})
	}
	listing, _ := d.ask(ctx, usualChain(), "nft", "--json", "--terse", "list", "ruleset")
	return append(d.found, closedChains(listing)...)
}

// ask returns what a firewall's program prints, or nothing if the program is missing or fails. After a timeout the firewall may be active,
// so ask adds atDefaults, which is that firewall with its default settings, to d.found.
func (d *detector) ask(ctx context.Context, atDefaults Firewall, args ...string) (output string, timedOut bool) {
	call := tool.Call{
		Args:    args,
		Env:     []string{"LC_ALL=C", "LANGUAGE=C"},
		Timeout: d.timeout,
		Remedy:  "check yourself whether this firewall is active, and whether these commands match its settings",
	}
	output, err := call.Output(ctx)
	timedOut = errors.Is(err, tool.ErrTimeout)
	if timedOut {
		d.found = append(d.found, unanswered{Firewall: atDefaults, timeout: err})
	}
	if err != nil {
		return "", timedOut
	}
	return strings.TrimSpace(output), false
}

// unanswered is a firewall whose program has timed out.
type unanswered struct {
	Firewall

	timeout error
}

func (u unanswered) title() string { return u.Firewall.title() + "\n  # " + u.timeout.Error() }

// ruleset is the part of libnftables-json(5) that tells which chains drop.
type ruleset struct {
	Nftables []struct {
		Chain struct{ Family, Table, Name, Hook, Policy string }
		Rule  struct {
			Family, Table, Chain string
			Expr                 []statement
		}
	}
}

type statement map[string]json.RawMessage

func (s statement) refuses() bool { return s["drop"] != nil || s["reject"] != nil }

// closedChains takes the JSON output of `nft list ruleset`, and returns the operator's own input chains that drop or reject something.
func closedChains(listing string) (found []Firewall) {
	var all ruleset
	if json.Unmarshal([]byte(listing), &all) != nil {
		return nil
	}
	refuses := map[chain]bool{}
	for _, o := range all.Nftables {
		if slices.ContainsFunc(o.Rule.Expr, statement.refuses) {
			refuses[chain{o.Rule.Family, o.Rule.Table, o.Rule.Chain}] = true
		}
	}
	for _, o := range all.Nftables {
		c := chain{o.Chain.Family, o.Chain.Table, o.Chain.Name}
		filtersIP := o.Chain.Hook == "input" && slices.Contains([]string{"ip", "ip6", "inet"}, c.Family)
		closed := o.Chain.Policy == "drop" || refuses[c]
		if filtersIP && closed && !c.managed() {
			found = append(found, c)
		}
	}
	return found
}

// managed reports whether a chain belongs to iptables, firewalld or solovip, so that the operator should not add rules to it with nft. For
// example, iptables, which ufw uses, may be unable to read its table after nft has added a rule.
func (c chain) managed() bool {
	ofIptables := c.Family != "inet" && c.Name == "INPUT"
	return ofIptables || c.Table == "firewalld" || strings.HasPrefix(c.Table, "solovip")
}
