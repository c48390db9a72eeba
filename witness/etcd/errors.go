package etcd

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/contact"
)

// ErrRefused means that a transaction has not taken effect and will not: it was not sent, or etcd rejected it
// before carrying it out.
var ErrRefused = errors.New("the request to the witness was not carried out")

// refusedError is an [ErrRefused] in other words. Whether a transaction was carried out matters to the lease, not to an operator.
type refusedError string

func (e refusedError) Error() string { return string(e) }

func (refusedError) Unwrap() error { return ErrRefused }

// hungUp explains a connection that the witness closed without a reason. It often means a rejected certificate:
// with TLS 1.3 the reason arrives after the handshake, often too late to be read.
const hungUp = "the witness closed the connection; with https, this can mean that it does not accept this node's certificate; " +
	"see the witness's log"

// noAnswer stands for the words of gRPC about a deadline.
const noAnswer = "no answer in time"

// symptom is an error whose text contains has. gRPC passes on only the text of a failed connection.
type symptom struct {
	has   string
	cause contact.Cause
	say   string // what to do
}

// symptoms is searched in order.
var symptoms = []symptom{ //nolint:gochecknoglobals // a table
	{
		"space exceeded", contact.Full,
		"restart solovip-witness to free space; if the witness is your own etcd, use etcdctl to compact, defrag and disarm the " +
			"alarm, and raise --quota-backend-bytes",
	},
	{"too many operations", contact.Unknown, "raise etcd's --max-txn-ops to its default of 128"},
	{"not supported for learner", contact.WrongService, "this etcd member is a learner; add a voting etcd member to endpoints"},
	{"user name is empty", contact.Rejected, "etcd requires a client certificate; set cert_file and cert_key_file"},
	{"certificate signed by unknown authority", contact.Untrusted, "ca_file must hold the CA that signed the witness's certificate"},
	{"certificate is valid for", contact.WrongName, "the witness's certificate must be valid for the address in endpoints"},
	{"cannot validate certificate for", contact.WrongName, "the witness's certificate must be valid for the address in endpoints"},
	{"certificate has expired or is not yet valid", contact.Expired, "renew the witness's certificate, or correct this host's clock"},
	{"expired certificate", contact.Expired, "renew this node's cert_file, or correct the witness's clock"},
	{"certificate required", contact.Rejected, "the witness requires a client certificate; set cert_file and cert_key_file"},
	{
		"bad certificate", contact.Rejected,
		"the witness does not accept this node's certificate; it must be signed by the witness's ca_file",
	},
	{
		"unknown certificate authority", contact.Rejected,
		"the witness does not accept this node's certificate; it must be signed by the witness's ca_file",
	},
	{
		"first record does not look like a TLS handshake", contact.WrongService,
		"the witness uses plain http; use http:// in endpoints, or configure a certificate on the witness",
	},
	{"use of closed network connection", contact.Unknown, "connecting took too long; is the witness overloaded?"},
	{
		"error reading server preface", contact.Unknown,
		"the server at this address expects TLS, or is not an etcd; try https:// in endpoints",
	},
	{"connection refused", contact.Refused, "is the witness running, and listening on this address?"},
	{"no such host", contact.Unresolved, "use the witness's IP address in endpoints, because DNS may be down during a failover"},
	{"lookup ", contact.Unresolved, "are the DNS servers up? To avoid depending on DNS, use an IP address in endpoints"},
	{"no route to host", contact.Unroutable, "is the witness's host up, and in this network?"},
	{"network is unreachable", contact.Unroutable, "is the interface to the witness up, and is there a route?"},
	{"connection timed out", contact.Timeout, "is the witness's host up, and does a firewall drop the packets?"},
	{"broken pipe", contact.Unknown, hungUp},
	{"connection reset by peer", contact.Unknown, hungUp},
	{"the connection attempt got no answer", contact.Timeout, "is the witness's host up, and does a firewall drop the packets?"},
	{"i/o timeout", contact.Timeout, "is the witness's host up, and does a firewall drop the packets?"},
	{noAnswer, contact.Timeout, "is the witness's host up, and does a firewall drop the packets?"},
	{"no leader", contact.NoLeader, "etcd has lost its majority; start its other members"},
	{"unknown service", contact.WrongService, "the server at this address is not an etcd; check endpoints"},
}

// refusals are the codes with which etcd rejects a transaction before carrying it out.
var refusals = []codes.Code{ //nolint:gochecknoglobals // a table
	codes.InvalidArgument, codes.FailedPrecondition, codes.PermissionDenied, codes.Unauthenticated, codes.Unimplemented,
}

// self identifies this node.
type self struct{ node, cluster, certFile string }

// stranger says what to do if etcd does not let this node in: its certificate is not that of a node of this
// cluster, or etcd does not know the cluster.
func (m self) stranger() string {
	want := witness.CommonNames(m.node, m.cluster)
	shown := "none"
	if m.certFile != "" {
		shown = "an unreadable file"
		if c, err := firstCertificate(m.certFile); err == nil {
			shown = "CN=" + c.Subject.CommonName
			if witness.HasDomain(c.Subject.CommonName, m.node) {
				return fmt.Sprintf("the witness accepts a certificate with %s only from the address that its cluster block lists "+
					"for %s; if the witness is your own etcd, grant that user the cluster's role", shown, m.node)
			}
			if slices.Contains(want, c.Subject.CommonName) {
				return fmt.Sprintf("the witness does not recognise this node as a member of the cluster. "+
					"If the cluster is already running, run `solovip member add` on another node. "+
					"If the cluster is not running yet, give the witness the same mesh key "+
					"and the cluster block of %s, with %s in it, "+
					"and reload the witness. If the witness is your own etcd, run `solovip witness setup`", m.cluster, m.node)
			}
		}
	}
	return fmt.Sprintf("this node's cert_file must be a certificate with CN=%s or CN=%s (found: %s)", want[0], want[1], shown)
}

// firstCertificate returns the first certificate in a file.
func firstCertificate(path string) (*x509.Certificate, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s contains no certificate", path)
	}
	return x509.ParseCertificate(block.Bytes)
}

// explain builds the error of Do. It says which endpoint failed, what happened, what to do, and whether the
// transaction may have taken effect.
func (m self) explain(endpoint string, err error, sent bool, after time.Duration) error {
	text := plain(err)
	said := fmt.Sprintf("witness %s: %s%s", endpoint, text, remedy(text))
	cause := recognise(text).cause
	switch code := status.Code(err); {
	case code == codes.DeadlineExceeded && sent:
		cause = contact.Timeout
		said = fmt.Sprintf("witness %s did not answer within %v; is it overloaded, or does a firewall drop the packets?",
			endpoint, quote.Duration(after))
	case code == codes.PermissionDenied:
		cause = contact.Denied
		said = fmt.Sprintf("witness %s: %s; %s", endpoint, text, m.stranger())
	}
	if !sent || refused(err) {
		return contact.Mark(refusedError(said), cause)
	}
	return contact.Mark(errors.New(said), cause)
}

// remedy returns what to do about an error with the given text, after a semicolon; empty: unknown.
func remedy(text string) string {
	say := recognise(text).say
	if say == "" {
		return ""
	}
	return "; " + say
}

// recognise returns the first symptom that the text of an error has, or the zero symptom.
func recognise(text string) symptom {
	for _, s := range symptoms {
		if strings.Contains(text, s.has) {
			return s
		}
	}
	return symptom{}
}

// refused reports whether etcd has certainly not carried out the transaction that it answered with err. A full
// database (ResourceExhausted) is different: the transaction that fills it is carried out and answered with the
// same error.
func refused(err error) bool {
	return slices.Contains(refusals, status.Code(err)) || passedBy(err)
}

// says reports whether err is the given error of etcd.
func says(err, etcds error) bool { return status.Convert(err).Message() == rpctypes.ErrorDesc(etcds) }

// passedBy reports whether only this member has refused the transaction, so that another one may carry it out: the member is a learner,
// or is overloaded.
func passedBy(err error) bool {
	return says(err, rpctypes.ErrGRPCNotSupportedForLearner) || says(err, rpctypes.ErrGRPCRequestTooManyRequests)
}

// tryNext reports whether another endpoint may give a better answer. What else etcd refuses, it refuses at
// every endpoint; and if the caller has cancelled, nothing is known about the endpoint.
func tryNext(err error) bool {
	code := status.Code(err)
	return passedBy(err) || code != codes.Canceled && code != codes.ResourceExhausted && !refused(err)
}

// plain returns the innermost text of a gRPC error. Each layer of gRPC adds its own prefix and quotes.
func plain(err error) string {
	text := status.Convert(err).Message()
	for _, wrapping := range []string{
		"latest balancer error: ", "last connection error: ", "connection error: ",
		`desc = "`, "transport: ", "Error while dialing: ", "authentication handshake failed: ", "etcdserver: ",
	} {
		if i := strings.LastIndex(text, wrapping); i >= 0 {
			text = text[i+len(wrapping):]
		}
	}
	return strings.NewReplacer(`\"`, `"`, context.DeadlineExceeded.Error(), noAnswer).Replace(strings.TrimSuffix(text, `"`))
}

// namedDeadline returns err, or says for how long there was no answer if that is all that err says.
func namedDeadline(err error, after time.Duration) error {
	if errors.Is(err, context.DeadlineExceeded) || status.Code(err) == codes.DeadlineExceeded {
		return fmt.Errorf("no answer within %v", quote.Duration(after))
	}
	return err
}
