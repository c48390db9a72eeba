package settings

import (
	"context"
	"fmt"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/health/healthcheck"
)

// healthURL checks a guarded service by a request.
type healthURL struct{ endpoint healthcheck.Endpoint }

// Check returns why the service is not healthy, or nil.
func (h healthURL) Check(ctx context.Context) error {
	failure := probe.Ask(ctx, h.endpoint)
	if failure == (healthcheck.Failure{}) {
		return nil
	}
	return fmt.Errorf("%v fails (%s)", h.endpoint, failure.Detail)
}

// checksOfOtherNodes finds health URLs with the address of another node, as in a file that was copied from there. This node would
// fail together with that one, and never take over.
func (s *Settings) checksOfOtherNodes() (found []*Error) {
	for _, m := range s.Node.Members.List {
		at, asked := s.Config.HealthHosts[m.Address]
		if asked && m.Name != s.Node.Name {
			const format = "the health URL has the address of %s, so %s would not test its own service: " +
				"use 127.0.0.1 or %v in the URL"
			found = append(found, &Error{at, fmt.Errorf(format, m.Name, s.Node.Name, s.Self.Addr)})
		}
	}
	return found
}
