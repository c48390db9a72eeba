package member

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// This file warns of a TLS certificate that has expired or is about to, because the nodes and the witness would then refuse each other.

// expiryEvery is how often the certificate is read. It is short, so that the problem disappears soon after `solovip renew`.
const expiryEvery = 10 * time.Second

// Expiry watches the expiry of the certificate that a node presents to the witness, or the witness to the nodes.
type Expiry struct {
	File    string                 // the certificate; empty if this member needs none
	CA      string                 // the certificate of the CA that both sides trust
	Then    string                 // the consequence of an expiry, for messages
	Warning atomic.Pointer[string] // nil unless the certificate is invalid or expires soon

	Certificate atomic.Pointer[status.Certificate] // nil if it has not been read
}

// Watch reads the certificate regularly until ctx ends, and logs a warning at most once a day.
func (e *Expiry) Watch(ctx context.Context, log *slog.Logger) {
	var logged time.Time
	background.Every(ctx, expiryEvery, func() {
		now := time.Now()
		e.Certificate.Store(certificateOf(e.File, e.CA, now))
		err := Expires(e.File, e.CA, e.Then, now)
		if err == nil {
			e.Warning.Store(nil)
		} else {
			text := err.Error()
			e.Warning.Store(&text)
		}
		if err != nil && now.Sub(logged) >= 24*time.Hour {
			logged = now
			log.Warn("a TLS certificate needs attention", "err", err)
		}
	})
}

// The consequences of an expired certificate, for [Expiry.Then].
const (
	NodeRefused    = "the witness refuses this node"
	WitnessRefused = "the nodes refuse this witness"
)

// replaceInvalid is the remedy for a node without a valid certificate, which cannot use `solovip renew` any more.
const replaceInvalid = status.Join + "; or install a new certificate"

// Invalid returns a problem if the node's certificate has expired or is not valid yet.
func (e *Expiry) Invalid(now time.Time) []health.Problem {
	if c := e.Certificate.Load(); c != nil {
		if p, invalid := c.Invalid(now, e.Then, replaceInvalid); invalid {
			return []health.Problem{p}
		}
	}
	return nil
}

// Expires returns an error if the certificate in file, or that of the CA that has signed it, is invalid or expires soon. then describes the
// consequence.
func Expires(file, ca, then string, now time.Time) error {
	c := certificateOf(file, ca, now)
	if c == nil {
		return nil
	}
	const renew = "run `solovip renew`, or install a new certificate"
	if p, invalid := c.Invalid(now, then, renew); invalid {
		return fmt.Errorf("%s; %s", p.Text, p.Next)
	}
	if now.Add(control.EndsSoon).Before(c.Ends) {
		return nil
	}
	remedy := renew
	if c.Authority {
		remedy = status.AnotherAuthority
	}
	return fmt.Errorf("the certificate %s expires on %s, and from then on %s; %s", c.File, c.Ends.UTC().Format(time.DateOnly), then, remedy)
}

// certificateOf describes the certificate in file, or that of the CA that has signed it if that expires first. It returns nil if the file
// cannot be read, because the connection to the witness reports that error.
func certificateOf(file, ca string, now time.Time) *status.Certificate {
	own := certificates(file)
	if len(own) == 0 {
		return nil
	}
	if now.Before(own[0].NotBefore) {
		return &status.Certificate{File: file, Begins: own[0].NotBefore, Ends: own[0].NotAfter}
	}
	var signer time.Time
	for _, c := range certificates(ca) {
		if own[0].CheckSignatureFrom(c) == nil && c.NotAfter.After(signer) {
			signer = c.NotAfter // the CA may have renewed its certificate, so the latest one counts
		}
	}
	if !signer.IsZero() && signer.Before(own[0].NotAfter) {
		return &status.Certificate{File: ca, Ends: signer, Authority: true}
	}
	return &status.Certificate{File: file, Ends: own[0].NotAfter}
}

// certificates returns the certificates in a PEM file, and skips any that cannot be parsed.
func certificates(file string) (all []*x509.Certificate) {
	text, _ := os.ReadFile(file) // without a file there are none
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return all
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
}
