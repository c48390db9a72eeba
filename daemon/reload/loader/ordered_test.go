package loader

import (
	"testing"

	"github.com/solovip/solovip/daemon/reload/rollout"
)

func TestAnOrderLoadsOnlyWhatWasPreviewed(t *testing.T) {
	previewed := digests{"/a": {1}}
	for _, c := range []struct {
		read     digests
		from, to rollout.Stage
	}{
		{previewed, rollout.Loading, rollout.Loaded},
		{digests{"/a": {2}}, rollout.Loading, rollout.Refused},
		{digests{"/a": {1}, "/b": {}}, rollout.Loading, rollout.Refused},
		{digests{"/a": {2}}, rollout.NotOrdered, rollout.NotOrdered}, // a plain reload
	} {
		o := offer{digests: previewed, stage: c.from}
		err := o.judge(c.read, nil)
		if o.stage != c.to || (err != nil) != (c.to == rollout.Refused) {
			t.Errorf("%v: %q, %v", c.read, o.stage, err)
		}
	}
}
