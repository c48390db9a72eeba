package diagnose

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

// This file reports the problems that the daemon finds on its own host, outside the cluster's logic: lost addresses, expiring certificates,
// refused reloads, unusable scripts and the like. Each fact in Host is mapped to a row of table.go, which has the text and the remedy. The
// mesh is the network over which members exchange reports.

// Host holds the facts that the daemon has gathered about its host. The zero Host has no problems.
type Host struct {
	LostAddress               netip.Addr // the host's address in the cluster block, if no interface has it
	Unroutable                []string   // unreachable members to which there is no route; only Judge uses it
	DeadPaths                 []Path
	MeshPort                  uint16
	CertificateFile           string
	CertificateWarning        string // says that it ends soon
	AuthorityEnds             bool   // the authority's certificate ends before the host's own
	ReloadError, ReloadRemedy string
	LeftOut, Yielding         []ConfigError // the blocks that are not used; the instances that yield to all other nodes
	Edit                      Edit
	IdleChecks                []IdleCheck
	UnstartedScripts          []string // the tracked scripts that have become unusable since the configuration was read
	TakeOverError             string   // why a live upgrade has failed to replace the old program
	InstalledRefuses          string   // the error that a newly installed program finds in the configuration
	NewerRecord               error    // about a record of a newer release at the witness
	Missing                   []status.Missing
	Signatures                []Signature
	Warnings                  []Warning
	ByAdverts                 bool // only adverts keep two nodes from holding: mode vrrp
	Gaps
	ARPFilter bool // arp_filter hides addresses with use_vmac
	FIFOs     []status.FIFO
	Ports     []status.Port
	Other     []health.Problem // from parts that describe their own, such as alerts. None may spoil a takeover
	Outages   []lvs.Outage
	Causes    Causes
	Holds     bool // this node holds a claim, so clients depend on it
}

// Path is one of the network paths by which the mesh reaches a member.
type Path struct {
	Member, Interface string
	Remote            netip.Addr
}

// Warning is trouble of a guarded service that no restart would end.
type Warning struct{ Claim, Guard, Text, Remedy string }

// IdleCheck is a tracked script or process whose failure would do nothing.
type IdleCheck struct{ Kind, Name, At, Why, Remedy string }

// ConfigError names a block of the configuration, and the place of the error that affects it.
type ConfigError struct{ Name, At string }

// Problems returns the problems of the host, for its reports to the other members. Their texts contain no running times, because each
// change of a text causes a new report.
func (h Host) Problems() []health.Problem {
	var all hostProblems
	if h.LostAddress.IsValid() {
		all.add(spares, addressLost, subject{about: h.LostAddress.String()})
	}
	for _, p := range h.DeadPaths {
		all.add(spares, pathDead, subject{about: p.Remote.String()}, p.Member, p.Interface, meshPort(h.MeshPort))
	}
	if h.CertificateWarning != "" {
		r := certificateEnds
		if h.AuthorityEnds {
			r = r.remedy(status.AnotherAuthority)
		}
		all.add(spares, r, subject{about: h.CertificateFile}, h.CertificateWarning)
	}
	if h.ReloadError != "" {
		all.add(spares, reloadRefused, subject{}, h.ReloadError, cmp.Or(h.ReloadRemedy, checkFile))
	} else { // a refused reload already reports the error of the edit
		all.include(spares, h.Edit.problems()...)
	}
	all.include(spares, h.Edit.warnings()...)
	for _, e := range h.LeftOut {
		all.add(spares, leftOut, subject{about: e.Name}, e.At)
	}
	for _, e := range h.Yielding {
		all.add(spares, yields, subject{about: e.Name}, e.At)
	}
	if h.InstalledRefuses != "" {
		all.add(spares, installedRefuses, subject{}, h.InstalledRefuses)
	} else if h.TakeOverError != "" {
		all.add(spares, formerProgram, subject{}, h.TakeOverError)
	}
	if h.NewerRecord != nil {
		all.add(spares, newerRecord, subject{about: "witness"}, h.NewerRecord.Error())
	}
	all.include(spares, h.signatures()...)
	all.addGaps(h.Gaps)
	all.addScripts(h)
	for _, w := range h.Warnings {
		all.add(spares, serviceWarns, subject{claim: w.Claim, about: w.Guard}, w.Text, w.Remedy)
	}
	for _, m := range h.Missing {
		all.add(spares, routeMissing, subject{claim: m.Claim, about: m.What}, m.Why)
	}
	if h.ARPFilter {
		all.add(spoilsUnlessShared, arpFilter, subject{about: "arp_filter"})
	}
	for _, f := range h.FIFOs {
		all.add(spares, fifoFails, subject{about: f.Path}, cmp.Or(f.Error, "no program is reading it"))
	}
	for _, p := range h.Ports {
		if p.Error != "" {
			all.add(spares, portFails, subject{about: p.Address}, p.Error)
		}
	}
	all.include(spares, h.Other...)
	all.addOutages(h)
	all.addCauses(h.Causes)
	return all.list
}

// addOutages adds the problems of virtual servers.
func (all *hostProblems) addOutages(h Host) {
	for _, o := range h.Outages {
		switch {
		// An outage that names no virtual server means that the kernel still balances, but not as configured.
		case len(o.Servers) == 0:
			all.add(spoilsUnlessShared, misbalanced, subject{}, o.Why)
		// Clients still reach a server: either the sorry server, or fewer real servers than the quorum.
		case o.Partly:
			all.add(spoilsUnlessShared, belowQuorum, subject{about: o.Servers[0]}, firstFew(o.Servers), o.Why)
		case h.Holds: // clients are sent to this node, so they are affected now
			all.add(spoilsUnlessShared, unserved.at(health.Down), subject{about: o.Servers[0]}, firstFew(o.Servers), o.Why)
		default:
			all.add(spoilsUnlessShared, unserved, subject{about: o.Servers[0]}, firstFew(o.Servers), o.Why)
		}
	}
}

// addScripts adds the problems of tracked checks that do not do their job.
func (all *hostProblems) addScripts(h Host) {
	idle := checkIdle
	if h.ByAdverts { // there is no cluster block
		idle = idle.remedy(repairCheck + "; then: solovip reload")
	}
	for _, c := range h.IdleChecks {
		all.add(spares, idle, subject{about: c.Name}, c.Kind, c.Why, c.At, c.Remedy)
	}
	for _, name := range h.UnstartedScripts {
		all.add(spares, scriptUnstarted, subject{about: name})
	}
}

// Judge adds the host's problems to the node's judgement of the cluster. If the host has lost its address or a route, that is why other
// members seem unreachable, so that problem is put first, and is raised to the severity of the verdict (at most DOWN).
func (h Host) Judge(node string, j status.Judgement) status.Judgement {
	own := h.Problems()
	lostAddress := h.LostAddress.IsValid()
	faulty := slices.ContainsFunc(j.Problems, func(p health.Problem) bool { return p.Kind == health.Fault && p.Member == node })
	lostRoute := len(h.Unroutable) > 0 && !lostAddress && !faulty // else the address or the interface is the cause
	if lostRoute {
		own = slices.Insert(own, 0, noRoute.of(subject{about: "route"}, firstFew(h.Unroutable)))
	}
	for i := range own {
		own[i].Member = node
	}
	if lostAddress || lostRoute {
		// own[0] is the lost address or route: Problems lists a lost address first, and a lost route was inserted above.
		own[0].Level = min(max(own[0].Level, j.Verdict), health.Down)
		j.Problems = slices.Concat(own[:1], j.Problems)
		own = own[1:]
	}
	j.Judge(own, j.Why)
	return j
}

// fewNames is how many names a problem lists.
const fewNames = 3

// firstFew returns the first names, and how many more there are.
func firstFew(names []string) string {
	if len(names) > fewNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:fewNames], ", "), len(names)-fewNames)
	}
	return strings.Join(names, ", ")
}
