package preflight

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/daemon/witnessd"
	"github.com/solovip/solovip/witness/s3store"
)

// This file runs parts of the real start of a witness or a node, without starting anything, and turns their errors into findings.

// checkWitness returns found, which has the findings about a witness's files, plus the errors with which that witness would refuse to
// start. self is as in Check.
func checkWitness(site *config.Site, host []netip.Addr, self string, found []config.Finding) []config.Finding {
	hasUnusableFile := slices.ContainsFunc(found, func(f config.Finding) bool { return f.Severity == config.Error })
	if hasUnusableFile {
		return found // the witness's own check would report the same file again
	}
	check := witnessd.CheckElsewhere
	if self == "" {
		check = witnessd.Check
	}
	for _, err := range check(site, host) {
		found = append(found, refusal(err, ""))
	}
	return found
}

// checkBucketElsewhere checks the bucket block of a node on a different host. It creates the client for the object store as that node
// would, but without the keys and certificates, which only that host has. b may be nil.
func checkBucketElsewhere(b *config.Bucket) []config.Finding {
	if b == nil {
		return nil
	}
	_, err := s3store.Open(&config.Bucket{URL: b.URL, Region: b.Region}, &net.Dialer{})
	if err != nil {
		return []config.Finding{checked(b.Pos, err, "use the form url https://HOST/BUCKET/PATH")}
	}
	return nil
}

// refusal turns an error of the start into a finding, with the error's position if it has one.
func refusal(err error, remedy string) config.Finding {
	refused, hasPlace := errors.AsType[*settings.Error](err)
	if !hasPlace {
		refused = &settings.Error{Err: err}
	}
	return refused.Finding(remedy)
}
