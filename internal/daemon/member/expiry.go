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
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/status"
)

// expiryEvery is the time between two looks at the file. After `solovip renew` the problem is over that soon.
const expiryEvery = 10 * time.Second

// Expiry knows when the certificate ends that this node or witness shows to the other.
type Expiry struct {
	File    string                 // empty: it needs none
	CA      string                 // the authority's, by which both sides check it
	Then    string                 // what happens when it has ended
	Warning atomic.Pointer[string] // nil: it does not end soon

	Certificate atomic.Pointer[status.Certificate] // nil: not known
}

// Watch looks at the certificate until ctx ends.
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

// What happens when a certificate has ended.
const (
	NodeRefused    = "the witness refuses this node"
	WitnessRefused = "the nodes refuse this witness"
)

// replaceInvalid is how a node gets another certificate when it has no valid one to show.
const replaceInvalid = status.Join + "; or install a new certificate"

// Invalid returns the problem that a node's certificate has ended or is not valid yet, if it has that.
func (e *Expiry) Invalid(now time.Time) []health.Problem {
	if c := e.Certificate.Load(); c != nil {
		if p, invalid := c.Invalid(now, e.Then, replaceInvalid); invalid {
			return []health.Problem{p}
		}
	}
	return nil
}

// Expires returns an error if the certificate in the file is not valid or ends soon, or that of the authority ca that has signed it.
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

// certificateOf returns the certificate in the file, or that of the authority that has signed it if that ends first; nil: the file cannot
// be read. Then the connection to the witness says why.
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
			signer = c.NotAfter // an authority may have renewed its own
		}
	}
	if !signer.IsZero() && signer.Before(own[0].NotAfter) {
		return &status.Certificate{File: ca, Ends: signer, Authority: true}
	}
	return &status.Certificate{File: file, Ends: own[0].NotAfter}
}

// certificates returns those in a PEM file that can be read.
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
