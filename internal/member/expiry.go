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
	"github.com/solovip/solovip/internal/background"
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
		e.Certificate.Store(nil)
		if file, ends := endOf(e.File, e.CA); !ends.IsZero() {
			e.Certificate.Store(&status.Certificate{File: file, Ends: ends, Authority: file == e.CA})
		}
		err := Expires(e.File, e.CA, e.Then, now)
		if err == nil {
			e.Warning.Store(nil)
		} else {
			text := err.Error()
			e.Warning.Store(&text)
		}
		if err != nil && now.Sub(logged) >= 24*time.Hour {
			logged = now
			log.Warn("certificate", "err", err)
		}
	})
}

// What happens when a certificate has ended.
const (
	NodeRefused    = "the witness refuses this node"
	WitnessRefused = "the nodes refuse this witness"
)

// Expires returns an error if the certificate in the file ends soon, or that of the authority ca that has signed it.
func Expires(file, ca, then string, now time.Time) error {
	first, ends := endOf(file, ca)
	if ends.IsZero() || now.Add(control.EndsSoon).Before(ends) {
		return nil
	}
	remedy := "run `solovip renew`, or install another one"
	if first != file {
		remedy = status.AnotherAuthority
	}
	return fmt.Errorf("the certificate %s ends on %s, and from then on %s: %s", first, ends.UTC().Format(time.DateOnly), then, remedy)
}

// endOf returns which ends first, the certificate in the file or that of the authority that has signed it, and when; zero: the file cannot be
// read. Then the connection to the witness says why.
func endOf(file, ca string) (first string, ends time.Time) {
	own := certificates(file)
	if len(own) == 0 {
		return "", time.Time{}
	}
	var signer time.Time
	for _, c := range certificates(ca) {
		if own[0].CheckSignatureFrom(c) == nil && c.NotAfter.After(signer) {
			signer = c.NotAfter // an authority may have renewed its own
		}
	}
	if !signer.IsZero() && signer.Before(own[0].NotAfter) {
		return ca, signer
	}
	return file, own[0].NotAfter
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
