package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// lockWait is how long to wait for etcd's own lock on its database.
const lockWait = time.Second

// checkDatabase reads every page of etcd's database. If etcd itself opened a damaged one, it would panic in a
// goroutine where nobody can recover. The quota keeps the file small.
func checkDatabase(dataDir string) (err error) {
	path := filepath.Join(dataDir, etcdDir, "snap", "db")
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if logs, _ := filepath.Glob(filepath.Join(dataDir, etcdDir, "wal", "*.wal")); len(logs) > 0 {
			return damaged(dataDir, path+" is missing") // etcd would wait for ever for votes of other members
		}
		return nil
	}
	// Reading beyond the end of a truncated file causes a memory fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = damaged(dataDir, fmt.Sprintf("%s: %v", path, r))
		}
	}()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: lockWait})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return fmt.Errorf("witness data directory %s is in use by another process: stop that process first", dataDir)
	}
	if err != nil {
		return damaged(dataDir, fmt.Sprintf("%s: %v", path, err))
	}
	defer func() { _ = db.Close() }()
	err = db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(_ []byte, b *bolt.Bucket) error {
			return b.ForEach(func(_, _ []byte) error { return nil })
		})
	})
	if err != nil {
		return damaged(dataDir, fmt.Sprintf("%s: %v", path, err))
	}
	return nil
}

// errDamaged marks data that etcd cannot use or could not write.
var errDamaged = errors.New("the witness's built-in etcd cannot use its database")

// damaged returns an error that says what an operator can do. Data is not damaged if the process has only run
// out of file descriptors.
func damaged(dataDir, why string) error {
	if strings.Contains(why, syscall.EMFILE.Error()) || strings.Contains(why, syscall.ENFILE.Error()) {
		return fmt.Errorf("witness data in %s: %w for now: %s. The data is not damaged; raise LimitNOFILE in the witness's unit, "+
			"or fs.file-max", dataDir, errDamaged, why)
	}
	return fmt.Errorf("witness data in %s: %w: %s. If the disk is full or broken, repair it. If the data is damaged, stop the "+
		"witness, move the directory away and start with an empty one (the nodes then wait until an operator confirms the new "+
		"witness)", dataDir, errDamaged, why)
}
