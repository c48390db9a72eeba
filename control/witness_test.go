package control

import (
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// TestWitnessNamesItsCertificate: the nodes do not see when the witness's certificate ends, so its own status has to tell.
func TestWitnessNamesItsCertificate(t *testing.T) {
	at := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	for days, want := range map[int]health.Verdict{10: health.Degraded, 40: health.OK} {
		s := WitnessSnapshot{At: at, Certificates: []status.Certificate{{File: "/etc/host.pem", Ends: at.AddDate(0, 0, days)}}}
		if got := s.Sum(); got.Verdict != want || want != health.OK && got.Problems[0].Next != "solovip renew" {
			t.Errorf("%d days before its end: %v: %s", days, got.Verdict, got.Why)
		}
	}
}

// TestEndedCertificateIsTheCause: the balancers see only that they do not reach the witness, and suspect a firewall.
func TestEndedCertificateIsTheCause(t *testing.T) {
	s := WitnessSnapshot{At: time.Now(), Certificates: []status.Certificate{{File: "host.pem", Ends: time.Now().Add(-time.Hour)}}, Clusters: make([]WitnessCluster, 1)}
	s.Clusters[0].Problems = []health.Problem{{Kind: health.Witness, Level: health.Degraded, Member: "lb01", About: "w1"}}
	if all := s.Sum().Problems; len(all) != 1 || all[0].Kind != health.Certificate || all[0].Next != "solovip renew" {
		t.Errorf("%#v, want only the certificate", all)
	}
}
