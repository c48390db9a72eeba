package control

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// networkName is an abstract unix socket. Each network namespace has its own abstract names, and the kernel frees
// them with the process.
const networkName = "@solovip/gate"

// LockNetwork keeps other daemons out of the network namespace of the calling thread, until the lock is closed or
// this process ends. The lock of the run directory is not enough: a second daemon may use another run directory,
// but it would change the same kernel tables.
func LockNetwork() (io.Closer, error) {
	look := time.NewTicker(lockEvery)
	defer look.Stop()
	for late := time.Now().Add(lockPatience); ; <-look.C { // a process that was just killed has the name until its end
		l, err := (&net.ListenConfig{}).Listen(context.Background(), "unix", networkName)
		switch {
		case err == nil:
			return l, nil
		case !errors.Is(err, unix.EADDRINUSE):
			return nil, fmt.Errorf("cannot take the lock that keeps a second solovip out of this network namespace: %w", err)
		}
		who, err := networkOwner()
		if err == nil && int(who.Uid) != os.Geteuid() {
			return io.NopCloser(nil), nil // any user can take the name; that must not stop this daemon
		}
		if time.Now().Before(late) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("another process has the lock that keeps a second solovip out of this network namespace, "+
				"and that process cannot be identified: %w", err)
		}
		return nil, fmt.Errorf("another solovip (process %d) with a different run directory already holds addresses in this "+
			"network namespace: stop it first, and configure all instances in one daemon", who.Pid)
	}
}

// networkOwner returns the process that has the lock.
func networkOwner() (*unix.Ucred, error) {
	c, err := (&net.Dialer{}).DialContext(context.Background(), "unix", networkName)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return credentials(c.(*net.UnixConn))
}
