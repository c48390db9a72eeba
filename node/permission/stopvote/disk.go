package stopvote

// A node that shuts down while the witness is unreachable may leave a "lasting vote", by which the other nodes keep their VIPs. The node
// records that vote on its disk, so that after its next start it waits for the others before it takes a VIP. Without that wait there could
// be two holders.
//
// If the disk is wiped or restored from a backup, the node no longer knows that it has to wait. This file detects such a disk by comparing
// it with the node's record at the witness. Both name a run, which is one start of the daemon. Later runs have higher numbers.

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
	// This run's first renewal overwrites the record that earlier runs have left at the witness. After that, a comparison shows nothing.
	overwritten := d.renewals != 0
	if voteOut || overwritten {
		return NoLoss
	}
	unknownRun := run > d.lastRun
	// A backup made in the middle of the last run has the right run number, but too low a count of renewals. An intact disk lags too: by up
	// to CheckpointEvery, or twice that if its last checkpoint was not written. Only a larger gap counts as a loss.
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
