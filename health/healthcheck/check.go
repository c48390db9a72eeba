package healthcheck

import (
	"net/netip"
	"strings"
	"time"
)

// This file describes a health check and the result of one run. The configuration creates the Check, package checks/probe runs it, and a
// Monitor interprets the results. Results are sent to other members, so the types keep passwords and queries apart from what may be
// shown.

// Protocol is the scheme of a check's URL.
type Protocol string

// The protocols.
const (
	HTTP  Protocol = "http"
	HTTPS Protocol = "https"
	TCP   Protocol = "tcp"
	DNS   Protocol = "dns"
	// Exec marks a check that runs a command instead of requesting a URL.
	Exec Protocol = "command"
)

// The range of HTTP status codes that count as a pass, unless the configuration names others.
const (
	DefaultFirstStatus = 200
	DefaultLastStatus  = 399
)

// Endpoint is the target of a health check: a URL or a command, with the answers that count as good. The zero Endpoint means no check.
type Endpoint struct {
	Protocol Protocol
	Address  netip.AddrPort
	Shown    string // the URL without user, password and query. Only this form is logged or sent to other members

	// For HTTP and HTTPS.
	Request                 string `json:"-"` // path and query
	Authorization           string `json:"-"` // the value of that header; empty means none
	Host                    string // the virtual host; if empty, the address is used
	FirstStatus, LastStatus int    // the range of good answers

	// For DNS.
	Name, RecordType string

	Command string `json:"-"` // for Exec: its words with a zero byte between them, so that an Endpoint can be compared
}

// Command returns the endpoint of a command. Only its program is shown, because an argument may be a password.
func Command(args []string) Endpoint {
	return Endpoint{Protocol: Exec, Shown: args[0], Command: strings.Join(args, "\x00")}
}

// ArgsOf returns the program and the arguments of an endpoint that was made by [Command].
func ArgsOf(e Endpoint) []string { return strings.Split(e.Command, "\x00") }

// HasVirtualHost reports whether the check names a site other than localhost in its Host header.
func (e Endpoint) HasVirtualHost() bool {
	name, _, _ := strings.Cut(e.Host, ":")
	return name != "" && !strings.EqualFold(name, "localhost")
}

// String returns the URL without its secrets, so that no format prints them.
func (e Endpoint) String() string { return e.Shown }

// Check is an endpoint, and how often it is asked.
type Check struct {
	Name              string // the name of the guard block that configures the check
	Endpoint          Endpoint
	Interval, Timeout time.Duration
	Fall              int // how many results in a row change the state
	// Claim names the claim if the endpoint is one of its VIPs. It is empty for a check of this node's own service.
	Claim string
	// Balanced says that this host's own IPVS table may intercept a request to that VIP. The result would then say nothing about the
	// holder, so the request is not sent.
	Balanced bool
	// Link is the interface of that VIP, or the one below its virtual MAC. A backup uses it to tell a broken link from a silent VIP.
	// NoAccept says that the holder is configured to drop packets to the VIP, so it does not send this check to itself.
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

// Result is the outcome of one run of a check.
type Result struct {
	Failure  Failure
	Status   int    // of the HTTP answer; 0 if there was none
	Redirect string // a warning for the local status if the check passed only with a redirect; otherwise empty
}

// Failure is why a run has not passed. The zero Failure is a pass.
type Failure struct {
	Cause Cause
	// Detail is as in "status 503" or "connection refused". It is sent to other members, so it never quotes the request or the answer.
	Detail string
	// Status is the HTTP status or the DNS response code with which the service has reported an error, or 0 if it has not.
	Status int
	// Busy says that too much load could explain the failure: a timeout, a dropped connection, or an error of the server.
	Busy bool
	// ServesClients says that the service has done useful work since the previous run, although this run has failed. Either an extra
	// request got a good answer, or data has flowed to clients of the VIP. See [Evidence].
	ServesClients bool
	// OnlyOnLoopback says that a request to a VIP has failed, and that this host's own service listens on that port only on loopback.
	OnlyOnLoopback bool
}
