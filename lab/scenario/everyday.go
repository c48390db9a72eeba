package scenario

import (
	"fmt"
	"strings"
)

// everydayPrefix begins the name of an everyday fault.
const everydayPrefix = "everyday-"

// everydayText is the file of an everyday fault. It expects nothing about the time without an answer: that is the measure.
// A kernel of keepalived may keep an address that no client reaches.
const everydayText = `scenario %s
text %s
topology
    %s
    client c1 10.77.0.50
    router r1 10.77.0.1
    service plain
configure bucket
    cluster parting_vote always
steps
    start
    await n1 serves for 5s within 40s
    ready
    phase 1s
    %s
    hold 8s
    await c1 served for 2s within 1m
expect lease quorum bucket
    two-holders never
    %s
expect keepalived vrrp
    two-holders at-most 1h
    silent-address at-most 1h
`

// The members on one network with the client, and with mesh and witness on a management network.
const (
	oneNetwork  = "node n1 10.77.0.11 priority 150; node n2 10.77.0.12 priority 100; witness w1 10.77.0.13"
	twoNetworks = "node n1 10.77.0.11 and 10.79.0.11 priority 150; node n2 10.77.0.12 and 10.79.0.12 priority 100; witness w1 10.79.0.13"
)

// Steps that many faults have.
const (
	lasts      = "; hold 20s or-longer; "
	holderDies = "; hold 5s; power-off n1" + lasts + "power-on n1; "
)

// kind is an everyday fault. Semicolons separate the lines of its steps.
type kind struct{ name, text, steps string }

// shut returns the steps that shut hosts down in order, all at once.
func shut(hosts ...string) string {
	return each("stop %s", hosts...) + each("await %s ended within 20s", hosts...) + each("power-off %s", hosts...)
}

// each returns a step for each host.
func each(step string, hosts ...string) string {
	var steps strings.Builder
	for _, h := range hosts {
		fmt.Fprintf(&steps, step+"; ", h)
	}
	return steps.String()
}

// hostFaults returns what happens to hosts and their disks.
func hostFaults() []kind {
	const boot = "power-on w1; power-on n2"
	stall, mend := each("slow-disk %s 1h", "n1", "n2", "w1"), each("mend-disk %s", "n1", "n2", "w1")
	short := each("reclaim-memory %s for 25s", "n1", "n2", "w1")
	return []kind{
		{"calm", "nothing happens", lasts},
		{"reboot-holder", "the holder reboots cleanly", shut("n1") + lasts + "power-on n1"},
		{"reboot-backup", "the backup reboots cleanly", shut("n2") + lasts + "power-on n2"},
		{"reboot-witness", "the witness (or the object store) reboots cleanly", shut("w1") + lasts + "power-on w1"},
		{
			"reboot-backup-witness", "the backup reboots cleanly, and the witness does so a second later",
			shut("n2") + "hold 1s; " + shut("w1") + lasts + boot,
		},
		{
			"reboot-witness-backup", "the witness reboots cleanly, and the backup does so a second later",
			shut("w1") + "hold 1s; " + shut("n2") + lasts + boot,
		},
		{"reboot-both-at-once", "the backup and the witness reboot cleanly at the same time", shut("n2", "w1") + lasts + boot},
		{
			"reboot-witness-holder", "the witness reboots cleanly, and the holder does so a second later",
			shut("w1") + "hold 1s; " + shut("n1") + lasts + "power-on w1; power-on n1",
		},
		{"power-holder", "the holder loses power", "power-off n1" + lasts + "power-on n1"},
		{"power-backup-witness", "the backup and the witness lose power", "power-off n2; power-off w1" + lasts + boot},
		{
			"power-holder-witness", "the holder and the witness lose power",
			"power-off n1; power-off w1" + lasts + "power-on w1; power-on n1",
		},
		{"pause-holder", "the holder is paused while its clock keeps running", "freeze n1; mute n1" + lasts + "unmute n1; thaw n1"},
		{"pause-holder-short", "the holder is paused for 2.5 s", "freeze n1; mute n1; hold 2.5s; unmute n1; thaw n1"},
		{"disks-stall", "disk writes hang on all three hosts", stall + lasts + mend},
		{"disks-stall-power", "disk writes hang on all three hosts, and the holder loses power", stall + holderDies + mend},
		{"disks-full-power", "the disks of both nodes are full, and the holder loses power", "fill-disk n1; fill-disk n2" + holderDies + "mend-disk n1; mend-disk n2"},
		{"memory-short", "all three hosts are short of memory", short + lasts},
		{"memory-short-power", "all three hosts are short of memory, and the holder loses power", short + holderDies},
		{"service-fails", "the holder's service is killed, and started again later", "kill-service n1" + lasts + "start-service n1"},
	}
}

// networkFaults returns what happens to the one network.
func networkFaults() []kind {
	return []kind{
		{"port-holder", "the holder's switch port forwards nothing, but the link stays up", "mute n1" + lasts + "unmute n1"},
		{"port-holder-deaf", "the holder's switch port drops all traffic to the holder", "mute n1 in" + lasts + "unmute n1"},
		{"router-away", "the default router is unreachable", "mute r1" + lasts + "unmute r1"},
		{"blips", "the switch forwards nothing for 2.5 s, twice", "switch-off; hold 2.5s; switch-on; hold 10s; switch-off; hold 2.5s; switch-on"},
		{"loss", "30 % of the packets between the members are lost", "drop n2 30% of ip with n1; drop w1 30% of ip" + lasts + "allow n2; allow w1"},
		{
			"slow-witness", "a round trip to the witness (or the object store) takes 0.6 s",
			"slow-link w1 600ms" + lasts + "mend-link w1",
		},
		{
			"slow-witness-power", "a round trip to the witness (or the object store) takes 0.6 s, and the holder loses power",
			"slow-link w1 600ms" + holderDies + "mend-link w1",
		},
		{"adverts-dropped", "the backup's firewall drops adverts", "drop n2 vrrp in" + lasts + "allow n2"},
	}
}

// managedFaults returns what happens where mesh and witness are on a management network.
func managedFaults() []kind {
	return []kind{
		{"mgmt-switch", "the management switch forwards nothing", "switch-off eth1" + lasts + "switch-on eth1"},
		{"mgmt-switch-power", "the management switch loses power", "unplug n1 eth1; unplug n2 eth1; unplug w1" + lasts + "plug n1 eth1; plug n2 eth1; plug w1"},
		{"mgmt-port-holder", "with a separate management network, the holder's client-side switch port forwards nothing, " +
			"but the link stays up", "mute n1 eth0" + lasts + "unmute n1"},
		{"mgmt-port-holder-deaf", "with a separate management network, " +
			"the holder's client-side switch port drops all traffic to the holder", "mute n1 eth0 in" + lasts + "unmute n1"},
		{"mgmt-port-holder-dumb", "with a separate management network, " +
			"the holder's client-side switch port drops all traffic from the holder", "mute n1 eth0 out" + lasts + "unmute n1"},
		{"mgmt-port-backup", "with a separate management network, the backup's client-side switch port forwards nothing, " +
			"but the link stays up", "mute n2 eth0" + lasts + "unmute n2"},
		{"mgmt-port-backup-deaf", "with a separate management network, " +
			"the backup's client-side switch port drops all traffic to the backup", "mute n2 eth0 in" + lasts + "unmute n2"},
	}
}

// Everyday returns the faults that every site has now and then, for keepalived and solovip alike. They take too long to be among
// Shipped.
func Everyday() []Scenario {
	var all []Scenario
	for _, k := range append(hostFaults(), networkFaults()...) {
		all = append(all, k.on(oneNetwork))
	}
	for _, k := range managedFaults() {
		all = append(all, k.on(twoNetworks))
	}
	return all
}

// on returns the scenario of the fault among these members.
func (k kind) on(members string) Scenario {
	frozen := ""
	if strings.Contains(k.steps, string(Freeze)) {
		frozen = "silent-address at-most 7s" // only the kernel is left to remove it
	}
	lines := strings.NewReplacer("; ", "\n    ").Replace
	s, err := Parse(k.name, fmt.Sprintf(everydayText, everydayPrefix+k.name, k.text, lines(members), lines(k.steps), frozen))
	if err != nil {
		panic("internal error: cannot load a built-in scenario: " + err.Error()) // all its lines are part of the program
	}
	return s
}
