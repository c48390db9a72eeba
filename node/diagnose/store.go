package diagnose

import (
	"slices"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/contact"
)

// In mode lease, nodes get their permission from the "store", the etcd server on the witness. This file picks the text and the remedy for a
// store that gives no leases although its host is up, according to how the last request failed. A Row (row.go) is the template of a
// problem.

const (
	noTakeover       = ", so a failover to this node would not work"
	correctEndpoints = "correct the endpoints setting in the witness block, then: systemctl restart solovip"
)

// The problems of a witness's store that gives no leases. {1} is the witness, and {2} the port of its etcd.
//
//nolint:gochecknoglobals // a table
var (
	storeSilent = Row{
		health.Witness, health.Degraded,
		"this node gets no answer from the etcd of the witness, though the host {1} is up" + noTakeover,
		"read the error in the witness line of solovip status; on {1}: journalctl -u solovip-witness",
	}

	storeLacksRoom = Row{
		health.Disk, health.Degraded, "the witness's disk is full, so its etcd has stopped, and gives no leases",
		"df -h {word 1}; df -i {word 1}; then free some space there, and the witness starts again by itself",
	}

	// silenceRemedies are for requests that get no answer from etcd. They apply only while the witness's reports still arrive, because a
	// witness that is powered off causes the same errors.
	silenceRemedies = map[contact.Cause]string{
		contact.Timeout: "nft list ruleset, on both hosts: something drops TCP to port {2} of {1}",
		contact.Unroutable: "nft list ruleset, on both hosts: something rejects TCP to port {2} of {1}, " +
			"or the endpoints setting has the wrong address",
		contact.Refused: "ss -ltnp, on {1}: nothing is listening at the address in the endpoints setting, " +
			"or a firewall rejects the port",
		contact.Unresolved: "fix name resolution, or use the IP address of {1}: " + correctEndpoints,
	}

	// storeRefusals are for errors which prove that a server has answered.
	storeRefusals = map[contact.Cause]Row{
		contact.WrongName: {
			health.Witness, health.Degraded,
			"the witness's certificate is for a different address than the one in the endpoints setting, so the nodes refuse it",
			"solovip renew --force; with your own CA, give the witness a certificate for its endpoint",
		},
		contact.WrongService: refusal("this node finds no usable etcd at the witness's endpoint", correctEndpoints),
		contact.Untrusted:    refusal("this node does not trust the CA of the witness's certificate", status.Join+"; or correct ca_file"),
		contact.Rejected:     refusal("this node's certificate is refused by the witness", status.Join+"; or correct cert_file"),
		contact.Expired: refusal("this node's certificate or the witness's has expired or is not valid yet",
			"timedatectl, on this node and on {1}; if both clocks are right, on both: solovip renew"),
		contact.Denied: refusal("this node is denied access to the etcd of the witness",
			"read the reason and the remedy in the witness line of solovip status"),
		contact.Full: refusal("this node cannot write to the etcd of the witness, which is full",
			"systemctl restart solovip-witness, on {1}; if you run your own etcd, use etcdctl compact, defrag and alarm disarm"),
		contact.NoLeader: refusal("this node finds that the witness's etcd has no leader", "start the other members of that etcd"),
	}
)

// WitnessDiskFull returns the problem of a witness whose etcd has no room in the directory dir.
func WitnessDiskFull(witness, dir string) health.Problem {
	return storeLacksRoom.of(subject{member: witness, about: "etcd"}, dir)
}

// witnessDiskIsFull reports whether a witness says that its disk has stopped its etcd. The closed port then needs no other explanation.
func (n *Node) witnessDiskIsFull() bool {
	isFullDisk := func(p health.Problem) bool { return p.Kind == storeLacksRoom.kind }
	return slices.ContainsFunc(n.Peers, func(p Peer) bool {
		return p.Witness && p.active() && slices.ContainsFunc(p.Report.Problems, isFullDisk)
	})
}

func refusal(text, next string) Row {
	return Row{health.Witness, health.Degraded, text + noTakeover, next}
}

// storeProblem returns the problem of a store whose host is up. witness is the member that runs it, or empty if that is not known.
func storeProblem(cause contact.Cause, witness string, ports []uint16) health.Problem {
	about := subject{about: witness}
	if cause == contact.WrongName { // all nodes see this error, and it has to be fixed on the witness
		about.member = witness
	}
	if witness == "" {
		witness = "the witness"
	}
	if row, answers := storeRefusals[cause]; answers {
		return row.of(about, witness)
	}
	if next, known := silenceRemedies[cause]; known {
		return storeSilent.remedy(next).of(about, witness, witnessPorts(ports))
	}
	return storeSilent.of(about, witness)
}
