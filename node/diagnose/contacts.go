package diagnose

import (
	"net/netip"
	"slices"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/contact"
)

// The mesh is the encrypted network over which members exchange reports. When a member is missing from it, the status can only say
// "unreachable". But dropped packets and the local set-up often show why: an outdated key, a changed address, or an unfinished `solovip
// join`. The blame functions in this file replace the general text with such a cause and its remedy.
//
// A vacancy is a resource group without a holder. To demote a problem is to mark it as a mere consequence of another one.

// Contacts is what a node or a witness knows about its connections in the mesh, including the packets that it has dropped. Anybody on the
// link can forge or replay such packets, so they only change the wording of a problem, and never the verdict.
type Contacts struct {
	Self    string
	MovedTo netip.Addr // the address by which the members know this node; set only if it differs from Address
	// LacksMovedTo says that the host does not have that address, so writing it into the cluster block would not help.
	LacksMovedTo bool
	Address      netip.Addr // the address at which this node runs
	// AwaitsJoin says that `solovip join` has left this node in standby mode until the other node of its pair has joined, too.
	AwaitsJoin bool
	FirstClaim string // the name of the node's first claim, for the commands in remedies
	Peers      []Contact
	Witnesses  []string // the names of those peers that are witnesses

	WrongCertificate bool // this host is a witness, and its certificate is not for the address of its endpoint
}

// Contact is the state of the mesh towards another member.
type Contact struct {
	Name     string
	Address  netip.Addr
	Alive    bool
	WrongKey bool       // it sends with an earlier or a later key of this cluster
	StillAt  netip.Addr // its former address, if it sends from there
}

const (
	noHolderBecause = "no holder is known, because "

	copyKey = "copy the key_file (/etc/solovip/mesh.key) from {2} to {1}; " +
		"if the `step` line in the key file on {1} has the higher number, copy that file to all other members instead"
	finishMove = "set this node's address to {1} in the cluster block, then: systemctl restart solovip"
)

// Each Row is the template of a problem: its kind, severity, text and remedy. Row.of fills in {1}, {2} and so on from the arguments that
// follow the subject, and quotes {word 3} for the shell. The subject is left empty in this file, because only the text and the remedy
// (Next) are copied into an existing problem.
//
//nolint:gochecknoglobals // a table
var (
	keyOutOfStep = Row{
		health.Unheard, health.Degraded,
		"the mesh key of {1} is older or newer than that of {2}, which can happen after a restore from a backup", copyKey,
	}
	addressChanged = Row{
		health.Members, health.Degraded,
		"the members know this node by the address {1}, but its address is now {2}",
		"on a node that has kept its address: solovip member replace {word 3} {word 3} {2}; " +
			"if all nodes have new addresses, follow \"All nodes have new addresses\" in docs/tasks/cluster.md",
	}
	joinUnfinished = Row{
		health.Standby, health.Degraded,
		"this node stays in standby mode until {1} has joined the new cluster too, so there is no failover",
		"on {1}: solovip join TOKEN; only if {1} is powered off, on {2}: solovip standby off, and then: solovip take {3}",
	}
	moveUnfinished = Row{
		health.Unheard, health.Degraded,
		"the host still uses the address {2}, but the other members now expect it at {1}",
		finishMove + "; if a different machine is replacing this host, start solovip on that machine",
	}
)

// Explain returns a copy of the judgement in which problems about unreachable members name their likely cause and its remedy.
func (c Contacts) Explain(j status.Judgement) status.Judgement {
	j.Problems = slices.Clone(j.Problems)
	all := problems(j.Problems)
	alone := !slices.ContainsFunc(c.Peers, func(p Contact) bool { return p.Alive })
	for _, peer := range c.Peers {
		switch {
		case peer.Alive:
		case peer.StillAt.IsValid():
			reword(all, absenceOf(peer.Name), moveUnfinished.of(subject{}, peer.Address.String(), peer.StillAt.String()))
		case peer.WrongKey && !alone:
			reword(all, absenceOf(peer.Name), keyOutOfStep.of(subject{}, peer.Name, c.Self))
		}
	}
	if alone {
		c.blameOwnKey(all)
	}
	if alone && c.WrongCertificate {
		blameCertificate(all)
	}
	if c.MovedTo.IsValid() {
		c.blameOwnAddress(all)
	}
	if c.AwaitsJoin {
		c.blameUnfinishedJoin(all)
	}
	// Judge works out the verdict and the summary again from the reworded problems.
	j.Judge(nil, j.Why)
	return j
}

// blameOwnKey handles a member that reaches nobody, and gets packets with a different key. The others may well reach each other, so the
// text says that this member's key is the wrong one.
func (c Contacts) blameOwnKey(all problems) {
	told := false
	for _, peer := range c.Peers {
		if !peer.WrongKey {
			continue
		}
		cause := keyOutOfStep.of(subject{}, c.Self, peer.Name)
		reword(all, absenceOf(peer.Name), cause)
		if !told { // the vacancy names one peer, which is enough to copy the key from
			cause.Text = noHolderBecause + cause.Text
			reword(all, isVacancy, cause)
		}
		// One wrong key should lead the status only once. If there is a vacancy, it names the key now, and all unreachable peers are
		// consequences. Otherwise the problem about the first peer stays, and those about the other peers are demoted.
		if told || slices.ContainsFunc(all, isVacancy) {
			demote(all, absenceOf(peer.Name))
		}
		told = true
	}
}

// blameOwnAddress explains the problems of a node that the others no longer talk to, because they know it by another address.
func (c Contacts) blameOwnAddress(all problems) {
	// The problem "the list of members excludes this node" is of kind Members and names no member. Only that problem is reworded, and the
	// problems that follow from it are demoted.
	i := slices.IndexFunc(all, func(p health.Problem) bool { return p.Kind == health.Members && p.Member == "" })
	if i < 0 {
		return
	}
	// If the host still has the address that the members know, the operator only has to put it into the cluster block. Otherwise the
	// members have to be told the new address.
	all[i].Next = excluded.remedy(finishMove).of(subject{}, c.MovedTo.String()).Next
	if c.LacksMovedTo {
		cause := addressChanged.of(subject{}, c.MovedTo.String(), c.Address.String(), c.Self)
		all[i].Text = cause.Text
		all[i].Next = cause.Next
	}
	demote(all, func(p health.Problem) bool { return p.Kind == health.Unheard || p.Kind == health.NoSpare })
}

// blameUnfinishedJoin explains the state between the two joins that give a pair its witness. The nodes have different mesh keys then,
// so ending the standby mode is not enough: this node takes nothing until the other one has joined, or is confirmed to be off.
func (c Contacts) blameUnfinishedJoin(all problems) {
	awaited := slices.IndexFunc(c.Peers, func(p Contact) bool { return !p.Alive && !slices.Contains(c.Witnesses, p.Name) })
	if awaited < 0 {
		return
	}
	peer := c.Peers[awaited].Name
	inStandby := func(p health.Problem) bool { return p.Kind == health.Standby && p.Member == c.Self }
	reword(all, inStandby, joinUnfinished.of(subject{}, peer, c.Self, shellword.Quote(c.FirstClaim)))
	for i, p := range all {
		if isVacancy(p) {
			all[i].Text = noHolderBecause + peer + " has not joined the new cluster yet, and sends no adverts"
			all[i].Next = joinUnfinished.of(subject{}, peer, c.Self, shellword.Quote(p.Claim)).Next
			all[i].Cause = health.Cause{}
		}
	}
	demote(all, func(p health.Problem) bool {
		return p.Kind == health.Unheard && (p.Member == peer || p.Member == c.Self)
	})
}

// blameCertificate explains why a witness with a new address reaches nobody. The nodes would learn that address from the witness's etcd,
// but refuse to connect while its certificate is for the old one.
func blameCertificate(all problems) {
	cause := storeProblem(contact.WrongName, "", nil)
	cause.Text = noHolderBecause + cause.Text
	reword(all, isVacancy, cause)
	demote(all, func(p health.Problem) bool { return p.Kind == health.Unheard })
}

// absenceOf returns a function that matches the plain problem "member is unreachable".
func absenceOf(member string) func(health.Problem) bool {
	// If About is set, the problem is a narrower one, such as the loss of one of several network paths to the member.
	return func(p health.Problem) bool { return p.Kind == health.Unheard && p.Member == member && p.About == "" }
}

// reword gives the matching problems the text and the remedy of their cause.
func reword(all problems, matches func(health.Problem) bool, cause health.Problem) {
	for i, p := range all {
		if matches(p) {
			all[i].Text = cause.Text
			all[i].Next = cause.Next
			all[i].Cause = health.Cause{}
			// The cause is known now, so the status must no longer suggest that the member is switched off.
			all[i].MayBeOff = false
		}
	}
}
