package healthcheck

import (
	"net/netip"
	"time"
)

// Protocol is the scheme of a check's URL.
type Protocol string

// The protocols.
const (
	HTTP  Protocol = "http"
	HTTPS Protocol = "https"
	TCP   Protocol = "tcp"
	DNS   Protocol = "dns"
)

// Endpoint is what a check asks, and where. The zero Endpoint is none.
type Endpoint struct {
	Protocol Protocol
	Address  netip.AddrPort
	Shown    string // the URL without user, password and query. Only this form is logged or sent to other members

	// For HTTP and HTTPS.
	Request                 string `json:"-"` // path and query
	Authorization           string `json:"-"` // the value of that header; empty: none
	Host                    string // the virtual host; empty: the address
	FirstStatus, LastStatus int    // the range of good answers

	// For DNS.
	Name, RecordType string
}

// String returns the URL without its secrets, so that no format prints them.
func (e Endpoint) String() string { return e.Shown }

// Check is an endpoint, and how often it is asked.
type Check struct {
	Name              string // of its guard
	Endpoint          Endpoint
	Interval, Timeout time.Duration
	Fall              int // how many results in a row change the state
	// Claim is set if the endpoint is a VIP of that claim, which a backup tries. Otherwise the check is of this node's own service.
	Claim string
	// Balanced says that this host's own IPVS table may answer for that VIP.
	Balanced bool
}

// TriesVIP reports whether the check asks the holder, and not this node.
func (c Check) TriesVIP() bool { return c.Claim != "" }

// Cause is the kind of a failure.
type Cause uint8

// The causes.
const (
	Refused     Cause = iota + 1 // nothing listens, or a firewall rejects the request
	Unanswered                   // the request has timed out, or has not arrived
	WrongAnswer                  // the service answers with an error
	NotAsked                     // something on this host has prevented the request, or would answer in place of the holder
)

// Failure is why a run has not passed. The zero Failure is a pass.
type Failure struct {
	Cause Cause
	// Detail is as in "status 503" or "connection refused". It is sent to other members, so it never quotes the request or the answer.
	Detail string
}
