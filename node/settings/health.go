package settings

import (
	"context"
	"fmt"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/internal/core/healthcheck"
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
