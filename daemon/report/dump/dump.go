package dump

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/holding"
)

// Node is the content of the files.
type Node struct {
	Instances []Instance
	Scripts   []Script
}

// Instance is the configuration and state of a VRRP instance.
type Instance struct {
	Config   config.Instance
	Group    string // its sync group; empty: none
	Status   status.Instance
	Changed  time.Time // when it entered its state
	Heard    uint8     // priority of the last advert of another node; 0: none was heard
	On       bool      // its addresses are on this host
	Counters vrrp.Counters
	Cleared  vrrp.Counters // what the counters were when they were last cleared
}

// Script is a vrrp_script that is tracked.
type Script struct {
	Config config.Script
	Good   bool // the last result
}

// state returns keepalived's number for a state.
func state(name string) int { return slices.Index([]string{"INIT", "BACKUP", "MASTER", "FAULT"}, name) }

// wanted returns the state that the instance would have without its fault.
func (in Instance) wanted() string {
	if in.Status.State == "FAULT" {
		return in.Config.State
	}
	return in.Status.State
}

// seconds returns a time as keepalived writes it: seconds since 1970, with six decimals.
func seconds(t time.Time) string { return fmt.Sprintf("%d.%06d", t.Unix(), t.Nanosecond()/1000) }

// addresses returns addresses as keepalived writes them.
func (in Instance) addresses(list []config.Address) []string {
	all := make([]string, 0, len(list))
	for _, a := range list {
		text := a.Prefix.String()
		if a.Prefix.IsSingleIP() {
			text = a.Prefix.Addr().String()
		}
		scope := cmp.Or(a.Scope, "global")
		text += " dev " + a.Interface
		if i := slices.IndexFunc(in.Config.Links, func(l holding.Link) bool { return l.Name == a.Interface }); i >= 0 {
			text += "@" + in.Config.Links[i].Base
		}
		text += " scope " + scope
		if a.Label != "" {
			text += " label " + a.Label
		}
		if in.On && !a.Unheld {
			text += " set"
		}
		all = append(all, text)
	}
	return all
}

// instanceJSON is an element of the JSON file.
type instanceJSON struct {
	Data  dataJSON          `json:"data"`
	Stats map[string]uint64 `json:"stats"`
}

// dataJSON is the configuration and state of an instance.
type dataJSON struct {
	settingsJSON
	Name         string      `json:"iname"`
	Interface    string      `json:"ifp_ifname"`
	Changed      json.Number `json:"last_transition"`
	GARPDelay    int         `json:"garp_delay"`
	GARPRefresh  int         `json:"garp_refresh"`
	GARPRepeat   int         `json:"garp_rep"`
	VRID         uint8       `json:"vrid"`
	Priority     uint8       `json:"base_priority"`
	Effective    uint8       `json:"effective_priority"`
	Heard        uint8       `json:"master_priority"`
	On           bool        `json:"vipset"`
	AdvertInt    float64     `json:"adver_int"`
	NoPreempt    bool        `json:"nopreempt"`
	PreemptDelay float64     `json:"preempt_delay"`
	State        int         `json:"state"`
	Wanted       int         `json:"wantstate"`
	Version      int         `json:"version"`
	Mail         bool        `json:"smtp_alert"`
	Addresses    []string    `json:"vips,omitempty"`
	Excluded     []string    `json:"evips,omitempty"`
	Routes       []string    `json:"vroutes,omitempty"`
	Rules        []string    `json:"vrules,omitempty"`
	Interfaces   []string    `json:"track_ifp,omitempty"`
	Scripts      []string    `json:"track_script,omitempty"`
}

// counters returns the counters by their names in the JSON file. Packets that are not VRRP packets are dropped before
// they are counted, so some are always 0.
func counters(c vrrp.Counters) map[string]uint64 {
	return map[string]uint64{
		"advert_rcvd": c.Received, "advert_sent": c.Sent, "become_master": c.BecameMaster, "release_master": c.LeftMaster,
		"packet_len_err": 0, "ip_ttl_err": 0, "invalid_type_rcvd": 0, "invalid_authtype": 0,
		"advert_interval_err": c.Discarded(vrrp.CauseInterval), "addr_list_err": c.Discarded(vrrp.CauseAddresses),
		"authtype_mismatch": c.Discarded(vrrp.CauseAuthType), "auth_failure": c.Discarded(vrrp.CauseAuthPass),
		"pri_zero_rcvd": c.GoodbyesReceived, "pri_zero_sent": c.GoodbyesSent,
	}
}

// counted returns the counters since they were last cleared. Those of an instance that has begun anew may be lower than they were then.
func (in Instance) counted() map[string]uint64 {
	all := counters(in.Counters)
	for name, before := range counters(in.Cleared) {
		if all[name] >= before {
			all[name] -= before
		}
	}
	return all
}

// JSON returns what keepalived writes for SIGRTMIN+2.
func (n Node) JSON() ([]byte, error) {
	all := make([]instanceJSON, 0, len(n.Instances))
	for _, in := range n.Instances {
		c, out := in.Config, instanceJSON{Stats: in.counted(), Data: dataJSON{settingsJSON: settingsOf(in.Config)}}
		d := &out.Data
		d.Name, d.Interface, d.Changed, d.VRID, d.Version = c.Name, cmp.Or(virtualInterface(c), c.Interface), json.Number(seconds(in.Changed)), c.VRID, c.Version
		d.GARPDelay, d.GARPRefresh, d.GARPRepeat = int(c.GARP.Delay.Seconds()), int(c.GARP.Refresh.Seconds()), c.GARP.Repeat
		d.Priority, d.Effective, d.Heard, d.On, d.Mail = c.Priority, in.Status.Priority, in.Heard, in.On, c.Notify.Mail
		d.AdvertInt, d.NoPreempt, d.PreemptDelay = c.AdvertInt.Seconds(), c.NoPreempt, c.PreemptDelay.Seconds()
		d.State, d.Wanted = state(in.Status.State), state(in.wanted())
		d.Addresses, d.Excluded = in.addresses(c.Addresses), in.addresses(c.Excluded)
		d.Routes, d.Rules = texts(c.Extras.Routes, route), texts(c.Extras.Rules, rule)
		for _, t := range c.TrackIfaces {
			d.Interfaces = append(d.Interfaces, t.Name)
		}
		for _, t := range c.TrackScripts {
			d.Scripts = append(d.Scripts, t.Name)
		}
		all = append(all, out)
	}
	return json.Marshal(all)
}

// Stats returns what keepalived writes for SIGUSR2.
func (n Node) Stats() []byte {
	var b strings.Builder
	for _, in := range n.Instances {
		c := in.counted()
		fmt.Fprintf(&b, "VRRP Instance: %s\n", in.Config.Name)
		for _, line := range []struct{ text, counter string }{
			{"  Advertisements:", ""},
			{"    Received", "advert_rcvd"},
			{"    Sent", "advert_sent"},
			{"  Became master", "become_master"},
			{"  Released master", "release_master"},
			{"  Packet Errors:", ""},
			{"    Length", "packet_len_err"},
			{"    TTL", "ip_ttl_err"},
			{"    Invalid Type", "invalid_type_rcvd"},
			{"    Advertisement Interval", "advert_interval_err"},
			{"    Address List", "addr_list_err"},
			{"  Authentication Errors:", ""},
			{"    Invalid Type", "invalid_authtype"},
			{"    Type Mismatch", "authtype_mismatch"},
			{"    Failure", "auth_failure"},
			{"  Priority Zero:", ""},
			{"    Received", "pri_zero_rcvd"},
			{"    Sent", "pri_zero_sent"},
		} {
			if b.WriteString(line.text); line.counter != "" {
				fmt.Fprintf(&b, ": %d", c[line.counter])
			}
			b.WriteByte('\n')
		}
	}
	return []byte(b.String())
}

// Data returns what keepalived writes for SIGUSR1, as far as it is known here.
func (n Node) Data() []byte {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	list := func(title string, all []string) {
		if len(all) > 0 {
			line("   %s\n     %s", title, strings.Join(all, "\n     "))
		}
	}
	line("------< VRRP Topology >------")
	for _, in := range n.Instances {
		c := in.Config
		line(" VRRP Instance = %s", c.Name)
		line("   VRRP Version = %d", c.Version)
		if in.Group != "" {
			line("   Sync group = %s", in.Group)
		}
		line("   State = %s\n   Wantstate = %s", in.Status.State, in.wanted())
		if in.Status.State == "BACKUP" && in.Heard != 0 {
			line("   Master priority = %d", in.Heard)
		}
		line("   Last transition = %s (%s)", seconds(in.Changed), in.Changed.Format("Mon Jan _2 15:04:05.000000 2006"))
		if name := virtualInterface(c); name != "" {
			line("   Interface = %s, vmac on %s", name, c.Interface)
		} else {
			line("   Interface = %s", c.Interface)
		}
		line("   Gratuitous ARP delay = %d\n   Gratuitous ARP repeat = %d", int(c.GARP.Delay.Seconds()), c.GARP.Repeat)
		line("   Gratuitous ARP refresh = %d\n   Gratuitous ARP refresh repeat = %d", int(c.GARP.Refresh.Seconds()), c.GARP.RefreshRepeat)
		line("   Virtual Router ID = %d", c.VRID)
		line("   Priority = %d\n   Effective priority = %d\n   Total priority = %[2]d", c.Priority, in.Status.Priority)
		line("   Advert interval = %s", interval(c.AdvertInt))
		line("   Preempt = %s", map[bool]string{true: "disabled", false: "enabled"}[c.NoPreempt])
		list(fmt.Sprintf("Virtual IP (%d):", len(c.Addresses)), in.addresses(c.Addresses))
		list("Virtual IP Excluded :", in.addresses(c.Excluded))
		list("Virtual Routes :", texts(c.Extras.Routes, route))
		list("Virtual Rules :", texts(c.Extras.Rules, rule))
		var tracked []string
		for _, t := range c.TrackScripts {
			tracked = append(tracked, fmt.Sprintf("%s weight %d", t.Name, t.Weight))
		}
		list("Tracked scripts :", tracked)
	}
	line("------< VRRP Scripts >------")
	for _, s := range n.Scripts {
		line(" VRRP Script = %s\n   Command = %s", s.Config.Name, s.Config.Command)
		line("   Interval = %d sec\n   Weight = %d\n   Rise = %d\n   Fall = %d", int(s.Config.Interval.Seconds()), s.Config.Weight, s.Config.Rise, s.Config.Fall)
		line("   Status = %s\n   State = idle", map[bool]string{true: "GOOD", false: "BAD"}[s.Good])
	}
	return []byte(b.String())
}

// interval returns an advert_int as keepalived writes it.
func interval(d time.Duration) string {
	if d%time.Second == 0 {
		return fmt.Sprintf("%d sec", d/time.Second)
	}
	return fmt.Sprintf("%d milli-sec", d.Milliseconds())
}
