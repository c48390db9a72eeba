package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/lab/cluster"
)

// forgiving is a test that notes its errors, and does not fail by them.
type forgiving struct {
	testing.TB
	errors await.Log
}

func (f *forgiving) Errorf(format string, args ...any) {
	_, _ = fmt.Fprintf(&f.errors, format, args...)
}

// The harness has to see two holders if there are two. Otherwise its silence would mean nothing.
func TestTwoHoldersFailAStory(t *testing.T) {
	lan := cluster.NewNetwork(t, "10.1.0")
	story := &forgiving{TB: t}
	lan.Add("c1", 200).ForbidTwoHolders(story, "10.1.0.100")
	lan.Add("n1", 11).Shell("ip address add 10.1.0.100/24 dev eth0")
	lan.Add("n2", 12).Shell("ip address add 10.1.0.100/24 dev eth0")
	lan.Await("the story fails", func() bool { return strings.Contains(story.errors.String(), "two holders of 10.1.0.100") })
}
