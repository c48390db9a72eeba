package firewall

import (
	"fmt"
	"strings"

	"github.com/solovip/solovip/internal/text/shellword"
)

// This file writes the commands that allow a cluster's traffic, for each kind of firewall.

// Firewall is a program that filters a host's traffic, such as firewalld.
type Firewall interface {
	// title returns the firewall's name, followed by anything that an operator has to know about the commands.
	title() string
	// allow returns the shell commands that let the flows in.
	allow(flows []Flow) []string
}

// Usual returns each kind of firewall with its default settings. It is for advice about a remote host, whose firewall cannot be detected.
func Usual() []Firewall {
	return []Firewall{firewalld{}, ufw{}, usualChain()}
}

// usualChain returns the input chain of the nftables.conf that distributions ship.
func usualChain() chain { return chain{Family: "inet", Table: "filter", Name: "input"} }

// Advice returns a text that tells the operator which traffic to allow on a host, first in words, and then as commands for each of the
// firewalls. The text ends with a newline.
func Advice(host string, flows []Flow, firewalls []Firewall) string {
	var names []string
	for _, f := range flows {
		names = append(names, f.String())
	}
	var text strings.Builder
	fmt.Fprintf(&text, "On %s, open %s.\n", host, strings.Join(names, ", "))
	for _, f := range firewalls {
		fmt.Fprintf(&text, "  # with %s\n  %s\n", f.title(), strings.Join(f.allow(flows), "\n  "))
	}
	return text.String()
}

type firewalld struct {
	zone string // empty for the default zone
}

func (firewalld) title() string { return "firewalld" }

// allow returns separate commands for the running and the permanent rules. Changing only the permanent rules would need a reload, which
// would drop any rules that were never stored. Ports and protocols get separate commands too, because firewall-cmd does not accept both in
// one call.
func (w firewalld) allow(flows []Flow) (commands []string) {
	program := "firewall-cmd"
	if w.zone != "" {
		program += " --zone=" + shellword.Quote(w.zone)
	}
	var ports, protocols strings.Builder
	for _, f := range flows {
		if f.Port == 0 {
			fmt.Fprintf(&protocols, " --add-protocol=%d", f.Protocol.number())
		} else {
			fmt.Fprintf(&ports, " --add-port=%d/%s", f.Port, f.Protocol)
		}
	}
	for _, args := range []string{ports.String(), protocols.String()} {
		if args != "" {
			commands = append(commands, program+args, program+args+" --permanent")
		}
	}
	return commands
}

type ufw struct{}

func (ufw) title() string { return "ufw" }

func (ufw) allow(flows []Flow) (commands []string) {
	for _, f := range flows {
		switch f.Protocol {
		case TCP, UDP:
			commands = append(commands, fmt.Sprintf("ufw allow %d/%s", f.Port, f.Protocol))
		case VRRP: // ufw knows this protocol since 0.36.2
			commands = append(commands, "ufw allow proto vrrp to any || ufw allow to 224.0.0.18")
		case AH:
			commands = append(commands, "ufw allow proto ah to any")
		}
	}
	return commands
}

// chain is an input chain of nftables. The new rules have to go into the chain that drops the packets, because an accept in one chain does
// not overrule a drop in another.
type chain struct {
	Family, Table, Name string
}

func (chain) title() string {
	return "nftables; add the rules to nftables.conf too, so that they survive a reboot"
}

func (c chain) allow(flows []Flow) (commands []string) {
	for _, f := range flows {
		match := fmt.Sprintf("%s dport %d", f.Protocol, f.Port)
		if f.Port == 0 {
			match = fmt.Sprintf("meta l4proto %d", f.Protocol.number())
		}
		where := c.Family + " " + shellword.Quote(c.Table) + " " + shellword.Quote(c.Name)
		commands = append(commands, "nft insert rule "+where+" "+match+" accept")
	}
	return commands
}
