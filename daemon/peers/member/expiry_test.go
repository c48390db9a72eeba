package member

import (
	"context"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
)

// TestCertificateEndsSoon: without the certificate the witness refuses the node, so an operator has to know in time.
func TestCertificateEndsSoon(t *testing.T) {
	ca := authority.New(t, t.TempDir())
	for name, days := range map[string]int{"old": 29, "fresh": 31} {
		file, _ := ca.Issue(t, name, &x509.Certificate{NotAfter: time.Now().AddDate(0, 0, days)})
		e, log := Expiry{File: file}, &await.Log{}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); e.Watch(ctx, log.Logger()) }()
		if name == "old" {
			await.That(t, "a warning in the status and in the log", func() bool { return e.Warning.Load() != nil && log.String() != "" })
			if text := *e.Warning.Load(); !strings.Contains(text, file+" expires on ") || !strings.Contains(log.String(), "solovip renew") {
				t.Errorf("status %q, log %q", text, log)
			}
		}
		stop()
		<-done
		if name == "fresh" && (e.Warning.Load() != nil || log.String() != "") {
			t.Errorf("a certificate that lasts for another month is reported: %s", log)
		}
	}
}

// TestAuthorityEndsSoon: no certificate counts without the authority's own, which nobody renews by itself.
func TestAuthorityEndsSoon(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ca := authority.New(t, t.TempDir()) // it lasts for a year
	long, _ := ca.Issue(t, "long", &x509.Certificate{NotAfter: now.AddDate(3, 0, 0)})
	if err := Expires(long, ca.File, NodeRefused, now.AddDate(0, 10, 0)); err != nil {
		t.Error(err)
	}
	if err := Expires(long, ca.File, NodeRefused, now.AddDate(0, 11, 10)); err == nil || !strings.Contains(err.Error(),
		ca.File+" expires on ") || !strings.Contains(err.Error(), "another authority") {
		t.Errorf("the authority ends in 20 days: %v", err)
	}
	other := authority.New(t, t.TempDir())
	if err := Expires(long, other.File, NodeRefused, now.AddDate(0, 11, 10)); err != nil {
		t.Errorf("another authority, which has signed nothing here, ends soon: %v", err)
	}
}

// TestInvalidCertificate: `solovip renew` needs a valid certificate, and no firewall is to blame.
func TestInvalidCertificate(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ca := authority.New(t, t.TempDir())
	file, _ := ca.Issue(t, "lb02", &x509.Certificate{NotAfter: now.AddDate(0, 2, 0)})
	for _, c := range []struct {
		at         time.Time
		text, next string
	}{
		{now.AddDate(0, 3, 0), " expired on ", "solovip join TOKEN"},
		{now.AddDate(0, -3, 0), " is not valid before ", "timedatectl"},
	} {
		e := Expiry{Then: NodeRefused}
		e.Certificate.Store(certificateOf(file, ca.File, c.at))
		all := append(e.Invalid(c.at), health.Problem{Kind: health.Witness, Level: health.Degraded, Next: "nft list ruleset"})
		for i := range all {
			all[i].Member = "lb02"
		}
		if all = health.Rank(all); len(all) != 1 || !strings.Contains(all[0].Text, file+c.text) || !strings.HasPrefix(all[0].Next, c.next) {
			t.Errorf("%#v, want only that it%s..., and %s", all, c.text, c.next)
		}
	}
}
