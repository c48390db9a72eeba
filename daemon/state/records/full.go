package records

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/node"
)

// This file notices that the disk of the state directory is full, so that the status can report that before a write to the ledger fails.

// noteRoom tells the node when the disk has become full, and when it has room again. The node can still take claims on a full disk, because
// the space for tokens is reserved, but it cannot add to the ledger.
func (rec *Records) noteRoom() {
	full := isFull(rec.dir)
	if rec.full.Swap(full) != full && !rec.unwritten.Load() {
		rec.tellLedger(nil)
	}
}

// tellLedger tells the node the result of the latest write to the ledger. If err is nil but the disk is full, it reports an error too,
// because the next write would fail.
func (rec *Records) tellLedger(err error) {
	if err == nil && rec.full.Load() {
		err = fmt.Errorf("the disk that holds %s is full", rec.dir)
	}
	rec.bg.Post(node.FencingWritten{Err: err})
}

// isFull reports whether the disk is full, by writing one page to a temporary file in the directory. Counting the free blocks instead would
// overlook reserved blocks and quotas.
func isFull(dir string) bool {
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	if err == nil {
		_, err = f.Write(make([]byte, os.Getpagesize()))
		err = errors.Join(err, f.Close())
	}
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}
