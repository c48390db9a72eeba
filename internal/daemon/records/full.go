package records

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/node"
)

// noteRoom tells the node when the disk has become full, and when it has room again. A take needs no free block, but the ledger does.
func (rec *Records) noteRoom() {
	full := isFull(rec.dir)
	if rec.full.Swap(full) != full && !rec.unwritten.Load() {
		rec.tellLedger(nil)
	}
}

// tellLedger tells the node the result of the ledger's last write, or else that the next one will find no room.
func (rec *Records) tellLedger(err error) {
	if err == nil && rec.full.Load() {
		err = fmt.Errorf("the disk that holds %s is full", rec.dir)
	}
	rec.bg.Post(node.FencingWritten{Err: err})
}

// isFull reports whether a new file in the directory gets no block. Counting the free ones would miss reserves and quotas.
func isFull(dir string) bool {
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	if err == nil {
		_, err = f.Write(make([]byte, os.Getpagesize()))
		err = errors.Join(err, f.Close())
	}
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}
