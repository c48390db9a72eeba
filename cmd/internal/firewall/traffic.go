package firewall

import (
	"fmt"
	"strings"

	"github.com/solovip/solovip/cmd/internal/enrol"
)

// This file lists the traffic that each kind of host has to let in. The mesh port is the one on which the members of a cluster talk to each
// other.

// Protocol is an IP protocol, by its name in /etc/protocols.
type Protocol string

// The protocols of a cluster.
const (
	TCP  Protocol = "tcp"
	UDP  Protocol = "udp"
	VRRP Protocol = "vrrp"
	AH   Protocol = "ah" // carries the adverts of auth_type AH
)

// LeasePort is the TCP port of the witness's etcd in a cluster from `solovip init`.
const LeasePort = 2379

// Flow is one kind of incoming traffic.
type Flow struct {
	Protocol Protocol
	Port     uint16 // 0 if the protocol has no ports
}

// ToBalancer returns the traffic that a node has to let in. "Balancer" is the code's word for a node.
func ToBalancer(meshPort uint16) []Flow {
	return []Flow{{TCP, meshPort}, {UDP, meshPort}, {Protocol: VRRP}}
}

// ToWitness returns the traffic that the witness's host has to let in. lease says whether the cluster is in mode lease.
func ToWitness(meshPort uint16, lease bool) []Flow {
	flows := []Flow{{TCP, meshPort}, {UDP, meshPort}, {TCP, enrol.Port}}
	if lease {
		flows = append(flows, Flow{TCP, LeasePort})
	}
	return flows
}

// String describes the flow in the terms that a cloud provider's firewall settings use.
func (f Flow) String() string {
	name := strings.ToUpper(string(f.Protocol))
	if f.Port == 0 {
		return fmt.Sprintf("%s (IP protocol %d)", name, f.Protocol.number())
	}
	return fmt.Sprintf("%s %d", name, f.Port)
}

func (p Protocol) number() int {
	return map[Protocol]int{TCP: 6, UDP: 17, AH: 51, VRRP: 112}[p]
}
