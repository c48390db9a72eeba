package nftcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Table is the name for the tables of a trial. No daemon uses it.
const Table = "solovip_trial"

// answerLimit is how long a trial may take. The kernel may have to load modules for it.
const answerLimit = 5 * time.Second

// ErrRefused means that this kernel has nf_tables, but not a part of it that is needed.
var ErrRefused = errors.New("this kernel refuses")

// Step is a part of the tables.
type Step struct {
	// Needs names what this step asks of the kernel beyond the steps before it, in words that an operator can look up.
	Needs string
	// Queue adds the commands.
	Queue func(*nftables.Conn) error
}

// Run returns nil if the kernel accepts the steps in one transaction, or if this process lacks the permission to ask. Otherwise
// the error names the first step that is refused and wraps [ErrRefused], or says that there is no nf_tables at all.
//
// While the kernel takes a trial back, other transactions in the network namespace wait, and with them the renewals of a running
// daemon. So Run uses a namespace of its own if it may create one.
func Run(steps ...Step) error {
	done := make(chan error, 1)
	go apart(func() { done <- run(steps) })
	if err := <-done; !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// apart calls f on a thread that ends with this goroutine, if possible in a new network namespace.
func apart(f func()) {
	runtime.LockOSThread()
	if unix.Gettid() == unix.Getpid() { // this thread never ends, and /proc/self shows its namespace
		defer runtime.UnlockOSThread()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			apart(f)
		}()
		<-ended
		return
	}
	_ = unix.Unshare(unix.CLONE_NEWNET) // most containers may not
	f()
}

func run(steps []Step) error {
	if try(steps) == nil {
		return nil
	}
	c, err := dial()
	if err == nil {
		_, err = c.ListTables()
	}
	if err != nil {
		return fmt.Errorf("cannot query nf_tables: %w", err)
	}
	for i, step := range steps {
		if err := try(steps[:i+1]); err != nil {
			return fmt.Errorf("%w %s: %w", ErrRefused, step.Needs, err)
		}
	}
	return nil
}

// try returns the kernel's first objection to the steps.
func try(steps []Step) error {
	c, err := dial()
	if err != nil {
		return err
	}
	for _, step := range steps {
		if err := step.Queue(c); err != nil {
			return err
		}
	}
	twice := &nftables.Table{Name: Table, Family: nftables.TableFamilyINet}
	c.AddTable(twice)
	c.CreateTable(twice)
	if err := First(c.Flush()); !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}

// dial returns a connection that opens a socket for each request.
func dial() (*nftables.Conn, error) {
	return nftables.New(nftables.WithSockOptions(func(raw *netlink.Conn) error {
		return raw.SetReadDeadline(time.Now().Add(answerLimit))
	}))
}

// First returns the first of the errors of a transaction. The kernel goes on after a command that it has refused, and then
// refuses all that depend on it.
func First(err error) error {
	var several interface{ Unwrap() []error }
	for errors.As(err, &several) {
		err = several.Unwrap()[0]
	}
	return err
}
