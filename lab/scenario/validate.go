package scenario

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/solovip/solovip/lab/verify"
)

// maxHosts is how many hosts a scenario may have.
const maxHosts = 16

// maxBits6 is the longest prefix of an IPv6 claim. It leaves room for the hosts in the claim's network.
const maxBits6 = 96

// nobody is the name of the holder if no node holds.
const nobody = "nobody"

// Validate reports the first mistake in a scenario: addresses that do not fit together, an unknown host, a wait without
// a deadline, or a step without something that it needs.
func (s Scenario) Validate() error {
	if s.Name == "" || s.Text == "" {
		return errors.New("a scenario needs a name and a description: " +
			`begin the file with the lines "scenario NAME" and "text DESCRIPTION"`)
	}
	for _, validate := range []func() error{s.validateHosts, s.validateSteps, s.validateExpect} {
		if err := validate(); err != nil {
			return fmt.Errorf("scenario %s: %w", s.Name, err)
		}
	}
	return nil
}

func (s Scenario) validateHosts() error {
	switch {
	case len(s.Claims) == 0 || !s.VIP().IsValid():
		return errors.New("the topology needs at least one resource group with a VIP")
	case s.VIP().Addr().Is6():
		return errors.New("the first resource group needs an IPv4 VIP, because the lab tests the service at that address")
	case len(s.Named(Node)) < 2:
		return errors.New("the topology needs at least two nodes")
	case len(s.Named(Client)) != 1:
		return errors.New("the topology needs exactly one client")
	case len(s.Named(Router)) > 1:
		return errors.New("the topology can have at most one router")
	case len(s.Hosts) > maxHosts:
		return fmt.Errorf("the topology can have at most %d hosts", maxHosts)
	case len(s.Named(Witness)) > 0 && len(s.Named(Etcd)) > 0:
		return errors.New("the topology cannot have both witness and etcd hosts: remove one of the two kinds")
	}
	taken := map[netip.Addr]string{}
	take := func(addr netip.Addr, who string) error {
		if other, ok := taken[addr]; ok {
			return fmt.Errorf("%s and %s both use the address %v", other, who, addr)
		}
		taken[addr] = who
		return nil
	}
	for _, h := range s.Hosts {
		if err := take(h.Addr, h.Name); err != nil {
			return err
		}
		if !s.VIP().Masked().Contains(h.Addr) && !s.Apart(h) {
			return fmt.Errorf("the address %v of %s must be in the VIP's network, %v", h.Addr, h.Name, s.VIP().Masked())
		}
		if h.Second.IsValid() {
			if err := take(h.Second, h.Name); err != nil {
				return err
			}
		}
		if h.Role == Node && (h.Priority < 1 || h.Priority > 254) {
			return fmt.Errorf("%s needs a priority from 1 to 254", h.Name)
		}
	}
	const probe = "the lab's ARP probe (which always takes the address after the client's)"
	if err := take(s.Named(Client)[0].Addr.Next(), probe); err != nil {
		return err
	}
	for _, c := range s.Claims {
		if err := take(c.VIP.Addr(), "the resource group "+c.Name); err != nil {
			return err
		}
		if c.VIP.Addr().Is6() {
			if c.VIP.Bits() > maxBits6 {
				return fmt.Errorf("the network of the VIP %v (resource group %s) is too small for the addresses that the lab gives "+
					"the hosts: use a prefix length of /%d or shorter", c.VIP, c.Name, maxBits6)
			}
			continue
		}
		if client := s.Named(Client)[0]; !c.VIP.Masked().Contains(client.Addr) && !c.VIP.Masked().Contains(client.Second) {
			return fmt.Errorf("the VIP %v of the resource group %s must be in one of the client's networks", c.VIP, c.Name)
		}
	}
	return nil
}

func (s Scenario) validateSteps() error {
	if !slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Do == MarkReady }) {
		return errors.New(`the steps never mark the cluster as ready: begin the steps with "begin NODE"`)
	}
	for i, step := range s.Steps {
		if err := s.validateStep(step); err != nil {
			return fmt.Errorf("step %d (%s): %w", i+1, step.Do, err)
		}
	}
	return nil
}

func (s Scenario) validateExpect() error {
	if len(s.Expect) == 0 {
		return errors.New(`there are no expectations: add a section "expect SYSTEM..."`)
	}
	for system, e := range s.Expect {
		if !slices.Contains(Systems(), system) {
			return fmt.Errorf("an expect section names the unknown system %q", system)
		}
		if e.Ledger != "" && !system.Solovip() {
			return fmt.Errorf(`%s keeps no fencing history: remove the "ledger" line from its expect section`, system)
		}
		for _, of := range slices.Concat([]verify.Expect{e}, e.Others) {
			if err := satisfiable(of); err != nil {
				return fmt.Errorf("in the expect section for %s: %w", system, err)
			}
		}
		if slices.ContainsFunc(e.Others, func(of verify.Expect) bool { return of.Ledger != "" || of.Whole }) {
			return fmt.Errorf(`in the expect section for %s: "ledger" and "group" apply to the whole run, so put them above the `+
				"first line that names a resource group", system)
		}
		if e.Holder == "" || e.Holder == nobody {
			continue
		}
		for name := range strings.SplitSeq(e.Holder, " and ") {
			if h, ok := s.host(name); !ok || h.Role != Node {
				return fmt.Errorf("the expected final holder %q is not a node of the topology", name)
			}
		}
	}
	return nil
}

// satisfiable reports limits that no run can satisfy. The time with two holders always has an upper limit.
func satisfiable(e verify.Expect) error {
	switch {
	case e.TwoAtLeast > e.TwoAtMost:
		return errors.New(`"two-holders at-least" is greater than "at-most", which is 0 by default: ` +
			`set a higher limit, such as "at-most 1h"`)
	case e.Nobody > 0 && e.NobodyAtLeast > e.Nobody:
		return errors.New(`in the "nobody" line, "at-least" is greater than "at-most", so no run could pass`)
	}
	return nil
}

func (s Scenario) validateStep(step Step) error {
	for _, name := range []string{step.Host, step.Peer} {
		if _, ok := s.host(name); name != "" && !ok {
			return fmt.Errorf("the topology has no host %q", name)
		}
	}
	if err := s.validateParts(step); err != nil {
		return err
	}
	switch step.Do {
	case Start, MarkReady, SwitchOff, SwitchOn:
		return nil
	case Stop, Kill, Freeze, Thaw, KillWorker, FreezeWorker, KillGuardian, EndService, HangService, BreakService, FlushRules, Assign, Fill, PowerOff, PowerOn, Unplug, Plug, Allow, Wipe, Lead, Handover, StandbyOn, StandbyOff, TakeOver,
		LinkDown, LinkUp, DeleteInterface, MakeInterface, RenameInterface, RegainName, LoseAddresses, RegainAddress, MendDisk, FenceNow, FenceClear, Take, Reload, Install,
		Mute, Unmute, MendLink, StartService:
		return need(step.Host != "", "a host")
	case ChangeAddress:
		return need(step.Host != "" && step.Addr.Is4(), "a host and an IPv4 address")
	case Edit:
		return need(step.Host != "" && step.Old != "", "a host and the text to replace")
	case Forge, Flap, SlowDisk, SlowLink, Load, Reclaim:
		return need(step.Host != "" && step.For > 0, "a host and a duration")
	case Cut, Join, Unblock, MemberAdd, MemberRemove:
		return need(step.Host != "" && step.Peer != "" && step.Host != step.Peer, "two different hosts")
	case Block:
		return need(step.Host != "" && step.Peer != "" && step.Host != step.Peer && step.Traffic.words() != "",
			"two different hosts and a known kind of traffic")
	case Drop:
		return need(step.Host != "" && step.Traffic.words() != "", "a host and a known kind of traffic")
	case Await:
		known := []Event{Answers, Alone, Serves, Silent, Ended, Served}
		return need(step.Host != "" && step.Within > 0 && slices.Contains(known, step.Event), "a host, a known event and a deadline")
	case Clock:
		return need(step.For != 0 && step.For.Abs() <= maxJump, "a clock jump of at most ten years")
	case Hold, Phase:
		return need(step.For > 0, "a duration")
	}
	return errors.New("unknown kind of step")
}

// validateParts reports mistakes in the parts of a step other than its hosts.
func (s Scenario) validateParts(step Step) error {
	switch {
	case step.Claim != "" && !slices.ContainsFunc(s.Claims, func(c Claim) bool { return c.Name == step.Claim }):
		return fmt.Errorf("the topology has no resource group %q", step.Claim)
	case step.Link != "" && step.Link != FirstLink && step.Link != SecondLink:
		return fmt.Errorf("there is no interface %q: use eth0 or eth1", step.Link)
	case step.Percent < 0 || step.Percent > 99:
		return fmt.Errorf("cannot drop %d%% of the traffic: use a percentage from 1 to 99, or omit it to drop everything",
			step.Percent)
	case step.Traffic == UnaskedTraffic && (step.Do != Drop || step.Way != In || step.Percent != 0 || step.Peer != ""):
		return errors.New(`"unasked" can only be used as "drop HOST unasked in", without a percentage or a peer`)
	case step.Do == MendDisk && !s.Does(SlowDisk, step.Host) && !s.Does(Fill, step.Host):
		return fmt.Errorf("mend-disk has nothing to undo: there is no slow-disk or fill-disk step for %s", step.Host)
	case step.Do == MendLink && !s.Does(SlowLink, step.Host):
		return fmt.Errorf("mend-link has nothing to undo: there is no slow-link step for %s", step.Host)
	case step.Do == StartService && !s.Plain:
		return errors.New(`start-service only works for a service without a guard: add "service plain" to the topology`)
	case step.Event == Served && !slices.Contains(hostsOf(Client)(&s), step.Host):
		return fmt.Errorf(`the event "served" only applies to the client, and %s is not the client`, step.Host)
	case (step.Do == Mute || step.Do == SwitchOff) && step.Link == SecondLink && !slices.ContainsFunc(s.Hosts, func(h Host) bool { return h.Second.IsValid() }):
		return errors.New("eth1 cannot be used, because no host in the topology has an address on a second network")
	}
	return nil
}

func need(ok bool, what string) error {
	if ok {
		return nil
	}
	return errors.New("this step needs " + what)
}
