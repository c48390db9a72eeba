package healthcheck

import (
	"net/netip"
	"strings"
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
	// Exec is no scheme: the check is a command.
	Exec Protocol = "command"
)

// The good answers of HTTP, unless the line names others.
const (
	DefaultFirstStatus = 200
	DefaultLastStatus  = 399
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

	Command string `json:"-"` // for Exec: its words with a zero byte between them, so that an Endpoint can be compared
}

// Command returns the endpoint of a command. Only its program is shown, because an argument may be a password.
func Command(args []string) Endpoint {
	return Endpoint{Protocol: Exec, Shown: args[0], Command: strings.Join(args, "\x00")}
}

// ArgsOf returns the words of such a command.
func ArgsOf(e Endpoint) []string { return strings.Split(e.Command, "\x00") }

// HasVirtualHost reports whether the line names a site.
func (e Endpoint) HasVirtualHost() bool {
	name, _, _ := strings.Cut(e.Host, ":")
	return name != "" && !strings.EqualFold(name, "localhost")
}

// String returns the URL without its secrets, so that no format prints them.
func (e Endpoint) String() string { return e.Shown }

// Check is an endpoint, and how often it is asked.
type Check struct {
	Name              string // of its guard
	Endpoint          Endpoint
	Interval, Timeout time.Duration
	Fall              int // how many results in a row change the state
	// Claim is set if the endpoint is a VIP of that claim. Otherwise the check is of this node's own service.
	Claim string
	// Balanced says that this host's own IPVS table may answer for that VIP.
	Balanced bool
	// Link is the interface of that VIP, or the one below its virtual MAC. NoAccept says that its holder drops the packets to it.
	Link     string `json:"-"`
	NoAccept bool   `json:"-"`
}

// TriesVIP reports whether the check asks a VIP, and not this node's own address.
func (c Check) TriesVIP() bool { return c.Claim != "" }

// Cause is the kind of a failure.
type Cause uint8

// The causes.
const (
	Refused     Cause = iota + 1 // nothing listens, a firewall rejects the request, or the command fails
	Unanswered                   // the request has timed out, or has not arrived
	WrongAnswer                  // the service answers with an error
	NotAsked                     // something on this host has prevented the request, or would answer in place of the holder
	WantsName                    // the server refuses TLS without the name of a site
)

// Result is how a run has ended.
type Result struct {
	Failure  Failure
	Status   int    // of the HTTP answer; 0: there was none
	Redirect string // says that the pass was only a redirect, and what to write; empty: it was none. It stays on this host
}

// Failure is why a run has not passed. The zero Failure is a pass.
type Failure struct {
	Cause Cause
	// Detail is as in "status 503" or "connection refused". It is sent to other members, so it never quotes the request or the answer.
	Detail string
	// Busy says that too much load could explain the failure: a timeout, a dropped connection, or the status 429, 503 or 504.
	Busy bool
	// ServesClients says that the service has done useful work since the previous run, although this run has failed. Either an earlier
	// run got a good answer after its timeout, or data has flowed to clients of the VIP.
	ServesClients bool
	// OnlyOnLoopback says that a request to a VIP has failed, and that this host's own service listens on that port only on loopback.
	OnlyOnLoopback bool
}
