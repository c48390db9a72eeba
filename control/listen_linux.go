package control

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/host/descriptor"
)

// maxSocketPath is the longest path that fits into sockaddr_un, see unix(7).
const maxSocketPath = 107

// SocketPath returns the path of the socket for the daemon that uses the run directory.
func SocketPath(runDir string) string { return filepath.Join(runDir, "control.sock") }

func checkPath(path string) error {
	if len(path) > maxSocketPath {
		return fmt.Errorf("socket path %s is %d bytes long, but the limit is %d: choose a shorter run directory with --run-dir",
			path, len(path), maxSocketPath)
	}
	return nil
}

// Listen creates the run directory if necessary, locks it for this process, and listens on its socket. Only the owner
// may use it, and the members of the group solovip may read. A socket left by a dead daemon is replaced. If the other
// daemon is alive, even if it is stopped or hangs, Listen returns an error. A file lock tells the two cases apart,
// because the kernel releases it with the process. Closing the listener removes the socket and releases the lock.
func Listen(runDir string) (net.Listener, error) {
	path := SocketPath(runDir)
	if err := checkPath(path); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(runDir, 0o755); err != nil {
		return nil, fmt.Errorf("cannot create run directory: %w; "+
			"run this as root, or choose a different directory with --run-dir", err)
	}
	lock, err := lockDir(runDir)
	if err != nil {
		return nil, err
	}
	l, err := listen(path)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &listener{Listener: l, lock: lock, dir: runDir}, nil
}

// listener is a listening socket and the lock of its directory.
type listener struct {
	net.Listener
	lock *os.File
	dir  string
}

// restore listens anew if somebody has removed the socket or the lock, as `rm -rf` of the run directory does. It
// returns nil if nothing is missing or ctx has ended: then this process removes the socket itself.
func (l *listener) restore(ctx context.Context) (*listener, error) {
	_, err := os.Lstat(SocketPath(l.dir))
	missing := errors.Is(err, fs.ErrNotExist)
	owner, _ := Owner(l.dir)
	switch {
	case ctx.Err() != nil:
		return nil, nil //nolint:nilerr,nilnil // the error is about the socket, which is to be gone
	case owner != os.Getpid():
		again, err := Listen(l.dir)
		if err != nil {
			return nil, err
		}
		return again.(*listener), nil //nolint:forcetypeassert // Listen returns nothing else
	case missing:
		socket, err := listen(SocketPath(l.dir))
		if err != nil {
			return nil, err
		}
		return &listener{Listener: socket, lock: l.lock, dir: l.dir}, nil
	}
	return nil, nil
}

// replaced closes a listener whose socket is gone, without removing that of the next one. The next one may have taken
// over the lock.
func (l *listener) replaced(next *listener) {
	if l.lock == next.lock {
		l.lock = nil // the HTTP server closes l once more
	}
	if socket, ok := l.Listener.(*net.UnixListener); ok {
		socket.SetUnlinkOnClose(false)
	}
	_ = l.Close()
}

// Close removes the socket first, and then releases the lock. In the other order another daemon could create its
// socket in between, and Close would remove that one. Close may be called more than once.
func (l *listener) Close() error {
	err := l.Listener.Close()
	if l.lock == nil {
		return err
	}
	if lockErr := l.lock.Close(); !errors.Is(lockErr, fs.ErrClosed) {
		err = errors.Join(err, lockErr)
	}
	return err
}

// listen creates the socket in a locked directory. An existing socket belongs to a dead daemon.
func listen(path string) (net.Listener, error) {
	info, err := os.Lstat(path)
	if err == nil && info.Mode().Type() != fs.ModeSocket {
		_, err = durable.SetAside(path) // whatever the file is, the node has to start
	} else if err == nil {
		err = os.Remove(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot remove the socket of a dead daemon: %w", err)
	}
	lc := net.ListenConfig{Control: ownerOnly}
	l, err := lc.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, fmt.Errorf("cannot listen for control requests: %w", err)
	}
	_ = share(path, readers) // without it only the owner may read
	return l, nil
}

// ownerOnly sets the mode of the socket before bind(2) gives it a name. So there is no moment at which others could
// connect.
func ownerOnly(_, _ string, c syscall.RawConn) error {
	return descriptor.UseRaw(c, func(fd int) error { return unix.Fchmod(fd, 0o600) })
}

// connect connects to a daemon within connectWithin.
func connect(ctx context.Context, path string) (net.Conn, error) {
	if err := checkPath(path); err != nil {
		return nil, err
	}
	d := net.Dialer{Timeout: connectWithin}
	return d.DialContext(ctx, "unix", path)
}
