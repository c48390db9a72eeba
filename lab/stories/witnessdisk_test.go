package stories_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

func TestFullDiskOfTheWitnessIsNamed(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	// On a real disk, ext4 reserves gigabytes for root. The space that is freed at the end stays within that reserve.
	c.W1.GiveDiskWithReserve(40)
	c.Start()
	c.W1.Stop()
	// etcd has reserved a file for its next log, and needs one again at each start.
	c.W1.Shell("find state -name '*.tmp' -delete; fallocate -l 150M state/logs")
	c.W1.Shell("fallocate -l 600M state/data || cat /dev/zero >state/more || true")
	c.W1.StartWitness()
	blamesTheDisk := func() bool {
		is, _ := c.N1.Status()
		return len(is.Problems) > 0 && is.Problems[0].Kind == health.Disk && is.Problems[0].Member == "w1"
	}
	c.Await("the holder's status begins with the witness's disk", blamesTheDisk)
	c.Never(5*time.Second, "the status blames something else, or n1 lets go", func() bool {
		return !blamesTheDisk() || !c.N1.Has(cluster.VIP)
	})

	c.W1.Shell("rm state/logs")
	c.Await("the witness exits, so that systemd would start it again", c.W1.HasExited)
	c.W1.StartWitness()
	c.AwaitReady()
}
