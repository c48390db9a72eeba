package disk

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Disk is the disk of the programs that Exec starts with the Disk's socket.
type Disk struct {
	listener *net.UnixListener
	delay    atomic.Int64
	waits    atomic.Int64
	mended   atomic.Pointer[chan struct{}] // closed and replaced when the disk is fast again
}

// Listen returns a disk for programs that Exec starts with the same socket. At first it is as fast as the real one. It
// works until Close.
func Listen(socket string) (*Disk, error) {
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("cannot listen for programs with a slow disk: %w", err)
	}
	d := &Disk{listener: listener}
	d.mended.Store(new(make(chan struct{})))
	go func() {
		for {
			conn, err := listener.AcceptUnix()
			if err != nil {
				return
			}
			questions, err := receive(conn)
			if err == nil {
				go d.serve(questions)
			}
		}
	}()
	return d, nil
}

// Slow sets how much longer each write takes from now on until it is durable; 0: no longer, and the writes that wait go on.
func (d *Disk) Slow(delay time.Duration) {
	if d.delay.Store(int64(delay)); delay == 0 {
		close(*d.mended.Swap(new(make(chan struct{}))))
	}
}

// Waits returns how often programs have waited for the disk so far, whether it was slow or not.
func (d *Disk) Waits() int { return int(d.waits.Load()) }

// Close closes the disk. If a program still uses it, its next fsync or fdatasync fails with ENOSYS.
func (d *Disk) Close() error { return d.listener.Close() }

// receive receives the descriptor that Exec passes.
func receive(conn *net.UnixConn) (*os.File, error) {
	defer conn.Close()
	oob := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), oob)
	if err != nil {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(oob[:n])
	if err != nil || len(messages) != 1 {
		return nil, errors.Join(err, errors.New("the program has not sent its seccomp file descriptor"))
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil || len(fds) != 1 {
		return nil, errors.Join(err, errors.New("the program has not sent its seccomp file descriptor"))
	}
	return os.NewFile(uintptr(fds[0]), "seccomp"), nil
}

// question and answer are struct seccomp_notif and seccomp_notif_resp, seccomp(2).
type question struct {
	id         uint64
	pid, flags uint32
	data       [64]byte
}

type answer struct {
	id    uint64
	val   int64
	err   int32
	flags uint32
}

// serve answers the kernel's questions about one program until the program has ended.
func (d *Disk) serve(questions *os.File) {
	defer questions.Close()
	fd := int(questions.Fd())
	for {
		poll := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		if _, err := unix.Poll(poll, -1); errors.Is(err, unix.EINTR) {
			continue
		} else if err != nil || poll[0].Revents&unix.POLLIN == 0 {
			return // no process has the filter any longer
		}
		var q question
		if err := ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&q)); err != nil {
			continue // the process that asked was killed meanwhile
		}
		mended, over := *d.mended.Load(), time.After(time.Duration(d.delay.Load()))
		d.waits.Add(1)
		go func() {
			select {
			case <-mended:
			case <-over:
			}
			a := answer{id: q.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			// The process may have been killed meanwhile.
			_ = ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&a))
		}()
	}
}

func ioctl(fd int, request uint, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), uintptr(request), uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}
