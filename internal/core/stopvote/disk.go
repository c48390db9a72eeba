package stopvote

// A node that has left a lasting vote records that on its disk, and waits after its next start. If the disk is wiped or restored from a
// backup, the node would not know that it has to wait. This file detects that, by comparing the disk with the node's record at the
// witness. A run is one start of the daemon. A lasting vote is one that a node leaves at a shutdown while the witness is unreachable, and
// by which the other nodes keep their VIPs. If the node took a VIP on its return without waiting, there could be two holders.

// CheckpointEvery is how many renewals pass before the node copies their count to its disk, about every six minutes. A node in mode lease
// renews its record at the witness all the time, and the record counts those renewals. So the copy shows how old the disk's contents are.
const CheckpointEvery = 500

// Disk detects that this node's disk is new or was restored from an older copy. The sign is that the witness knows of a later run, or of
// many more renewals, than the disk does.
type Disk struct {
	run        uint64 // the present one
	lastRun    uint64 // the last earlier one that the disk knows; 0 means none
	checkpoint uint64 // the count of renewals on disk; 0 means not known
	renewals   uint64 // the count at the witness; 0 if it has shown no record of this run
}

// NewDisk returns the Disk of a run, with the last run and the count of renewals that were stored.
func NewDisk(run, lastRun, checkpoint uint64) Disk {
	return Disk{run: run, lastRun: lastRun, checkpoint: checkpoint}
}

// Checkpoint returns the count of renewals to keep on disk. If due is true, the count has changed, and the caller has to store it.
func (d *Disk) Checkpoint() (renewals uint64, due bool) {
	first := d.checkpoint == 0
	wentBack := d.renewals < d.checkpoint // the witness has lost its data, and counts anew
	old := d.renewals >= d.checkpoint+CheckpointEvery
	due = d.renewals != 0 && (first || wentBack || old)
	if due {
		d.checkpoint = d.renewals
	}
	return d.checkpoint, due
}

// Loss is what has happened to a disk.
type Loss uint8

// The losses.
const (
	NoLoss   Loss = iota
	Wiped         // it knows no earlier run
	Restored      // it is an older copy
)

// Observe compares the disk with the run and the count of renewals in this node's record at the witness. It returns each loss once, and the
// caller then has to wait for all other nodes as if it had left a lasting vote. voteOut says that the disk already records a lasting vote.
// The node then waits for all others anyway, so a loss changes nothing.
func (d *Disk) Observe(run, renewals uint64, voteOut bool) Loss {
	if run == d.run {
		d.renewals = renewals
		return NoLoss
	}
	overwritten := d.renewals != 0 // only a record from before this run's first renewal shows what earlier runs have done
	if voteOut || overwritten {
		return NoLoss
	}
	unknownRun := run > d.lastRun
	// A copy from the middle of the last run knows that run, but not how it ended. An intact disk may miss one checkpoint.
	unknownRenewals := d.checkpoint != 0 && renewals > d.checkpoint+2*CheckpointEvery
	if !unknownRun && !unknownRenewals {
		return NoLoss
	}
	loss := Restored
	if d.lastRun == 0 {
		loss = Wiped
	}
	d.lastRun = max(d.lastRun, run)
	d.checkpoint = renewals
	return loss
}
