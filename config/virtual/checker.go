package virtual

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// Checker is one checker of a real server. It is complete: settings that it inherits from the real server,
// the virtual server and keepalived's defaults are filled in.
type Checker struct {
	Check Check
	// Target is the destination of the check: connect_ip and connect_port. The default is the address and
	// port of the real server, or the port of the service. MISC_CHECK, FILE_CHECK and BFD_CHECK do not use
	// it, and PING_CHECK ignores the port.
	Target netip.AddrPort
	Bind   netip.AddrPort // bindto and bind_port; invalid address or port 0: chosen by the kernel
	Iface  string         // bind_if: the outgoing interface; empty: any
	FWMark uint32         // the firewall mark of outgoing packets; 0: none

	Interval         time.Duration // delay_loop, between the starts of two checks; default 60 s
	Timeout          time.Duration // connect_timeout; default 5 s
	Retry            int           // retries before the server counts as down; default 1, DNS 3, MISC 0
	DelayBeforeRetry time.Duration // default 1 s; HTTP and SSL 3 s; DNS the interval
	Warmup           time.Duration // the first check is delayed by a random time up to this one; default: the interval
	Alpha            bool          // the server is down until the first check succeeds
	LogAllFailures   bool          // log every failure, not only changes of the state
	Pos              syntax.Pos    `json:"-"`
}

// Check is the type of a checker: one of TCPCheck, HTTPCheck, SMTPCheck, DNSCheck, MiscCheck, UDPCheck,
// PingCheck, FileCheck, BFDCheck and BrokenCheck.
//
//sumtype:decl
type Check interface {
	// Keyword returns the name of the block: "TCP_CHECK", "SSL_GET" ...
	Keyword() string
	check()
}

// TCPCheck is TCP_CHECK: it succeeds if a connection can be made.
type TCPCheck struct{}

// HTTPCheck is HTTP_GET or, with TLS, SSL_GET: it succeeds if all pages can be fetched.
type HTTPCheck struct {
	URLs         []URL // at least one; one of them is fetched in each interval
	Version      HTTPVersion
	FastRecovery bool // while the server is down, fetch the URLs without waiting for the interval
	TLS          *TLS // nil: HTTP_GET
}

// HTTPVersion is the protocol version of an HTTPCheck.
type HTTPVersion uint8

// The choices of http_protocol.
const (
	HTTP10      HTTPVersion = iota // 1.0 (default)
	HTTP10Close                    // 1.0C: version 1.0 with Connection: close
	HTTP11                         // 1.1
	HTTP2                          // 2: an extension of solovip
)

// TLS contains the TLS settings of SSL_GET. As in keepalived, the server's certificate is
// not verified unless Verify is set.
type TLS struct {
	SNI        bool   // enable_sni, or sni_name
	ServerName string // sni_name; empty with SNI: the URL's virtual host
	Verify     bool   // verify_host: the certificate must be valid for VerifyName
	VerifyName string // default: ServerName, the URL's virtual host, or the address
	// Compliant requires that the server ends the connection with close_notify. Ending it without counts as a failure.
	Compliant bool
	Files     SSL // the SSL block; zero: not given
}

// URL is one page of an HTTPCheck.
type URL struct {
	Path      string        // begins with /
	Host      string        // virtualhost, from the URL, checker, real server or virtual server; empty: the target's address
	Digest    string        // MD5 of the body in lower-case hexadecimal; empty: any
	Status    []StatusRange // default 200 to 299
	Regex     *Regex        // nil: any body
	Compliant bool          // tls_compliant of the URL, in addition to that of the checker
	Pos       syntax.Pos    `json:"-"`
	// Authorization is the value of that header with HTTP/1; empty: none. Only the health URL of a guard has one.
	Authorization string `json:"-"`
}

// String returns the path for people, without secrets in its query.
func (u URL) String() string { return syntax.Hidden(u.Path) }

// StatusRange is an inclusive range of HTTP status codes.
type StatusRange struct{ First, Last int }

// Regex is a regular expression for the body of a page.
type Regex struct {
	// Source is a valid expression in the syntax of PCRE2, which includes that of Go's regexp package. It starts with the flags
	// from regex_options; D stands for dollar_endonly.
	Source  string
	NoMatch bool // regex_no_match: the check fails if the expression matches
	Min     int  // regex_min_offset: bytes to skip at the beginning of the body
	Max     int  // regex_max_offset: the latest offset at which a match may start; 0: any
}

// SMTPCheck is SMTP_CHECK: it succeeds if a mail server sends a greeting and accepts HELO and QUIT.
type SMTPCheck struct {
	Helo string // helo_name; default smtpchecker.keepalived.org
}

// DNSCheck is DNS_CHECK: it succeeds if a name server answers over UDP with RCODE 0.
type DNSCheck struct {
	Type string // A, NS, CNAME, SOA (default), MX, TXT, AAAA, RRSIG or DNSKEY
	Name string // default "."
}

// MiscCheck is MISC_CHECK: it succeeds if a program exits with status 0.
type MiscCheck struct {
	Command reading.Command
	Timeout time.Duration // misc_timeout; default: the interval
	// Dynamic (misc_dynamic) uses the exit status as a weight: 2 to 255 means success and a
	// weight of the status less 2.
	Dynamic bool
	User    string // "user[:group]"; empty: script_user of global_defs
}

// UDPCheck is UDP_CHECK: it succeeds if no ICMP error is returned and, if required, a reply is received.
type UDPCheck struct {
	Payload      []byte // empty: 32 bytes, the same ones as in keepalived
	RequireReply bool
	// Reply is compared with the beginning of the received reply, up to the length of the shorter one. Only
	// the bits that are set in Mask count. Both have the same length; empty: any reply.
	Reply, Mask []byte
	MinReply    int // in bytes; default 0
	MaxReply    int // in bytes; default 255 with Reply, else unlimited
}

// PingCheck is PING_CHECK: it succeeds if an echo request is answered.
type PingCheck struct{}

// FileCheck is FILE_CHECK: the number in a file is added to the weight of the real server.
type FileCheck struct {
	File    reading.TrackFile
	Weight  int // a factor for the number; default: that of the file
	Reverse bool
}

// BFDCheck is BFD_CHECK: it succeeds while a BFD session is up.
type BFDCheck struct {
	Name string // the name of a bfd_instance
}

// Keyword returns "TCP_CHECK".
func (TCPCheck) Keyword() string { return "TCP_CHECK" }

// Keyword returns "HTTP_GET" or "SSL_GET".
func (c HTTPCheck) Keyword() string {
	if c.TLS != nil {
		return "SSL_GET"
	}
	return "HTTP_GET"
}

// Keyword returns "SMTP_CHECK".
func (SMTPCheck) Keyword() string { return "SMTP_CHECK" }

// Keyword returns "DNS_CHECK".
func (DNSCheck) Keyword() string { return "DNS_CHECK" }

// Keyword returns "MISC_CHECK".
func (MiscCheck) Keyword() string { return "MISC_CHECK" }

// Keyword returns "UDP_CHECK".
func (UDPCheck) Keyword() string { return "UDP_CHECK" }

// Keyword returns "PING_CHECK".
func (PingCheck) Keyword() string { return "PING_CHECK" }

// Keyword returns "FILE_CHECK".
func (FileCheck) Keyword() string { return "FILE_CHECK" }

// Keyword returns "BFD_CHECK".
func (BFDCheck) Keyword() string { return "BFD_CHECK" }

func (TCPCheck) check()  {}
func (HTTPCheck) check() {}
func (SMTPCheck) check() {}
func (DNSCheck) check()  {}
func (MiscCheck) check() {}
func (UDPCheck) check()  {}
func (PingCheck) check() {}
func (FileCheck) check() {}
func (BFDCheck) check()  {}
