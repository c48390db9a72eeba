package ipvs

import (
	"encoding/binary"
	"errors"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lvs"
)

// manySteps is the number of steps above which destinations are added by addQuickly.
const manySteps = 32

// addQuickly adds a destination with a third of the work that the libraries need: they allocate each attribute, and clear 64 KiB
// for each answer. The kernel has carried out the request when its system call returns. It is asked to answer only if it
// refuses; if it has no memory for that answer, the read fails.
func (c *Conn) addQuickly(s lvs.AddDestination) error {
	if err := c.connect(); err != nil {
		return err
	}
	if c.buffer == nil {
		c.buffer = make([]byte, 4096)
	}
	c.own.Seq++
	m := append(c.buffer[:unix.SizeofNlMsghdr], request(cmdNewDest)...).key(s.Key).destination(s.Destination)
	order := binary.NativeEndian
	order.PutUint32(m, uint32(len(m)))
	order.PutUint16(m[4:], uint16(c.family))
	order.PutUint16(m[6:], unix.NLM_F_REQUEST)
	order.PutUint32(m[8:], c.own.Seq)
	order.PutUint32(m[12:], 0)
	if _, err := unix.Write(c.own.Socket.GetFd(), m); err != nil {
		return hint(err)
	}
	for {
		n, err := unix.Read(c.own.Socket.GetFd(), c.buffer)
		switch {
		case errors.Is(err, unix.EAGAIN):
			return nil
		case err != nil:
			return err
		case n < unix.SizeofNlMsghdr+4:
			return errGarbled
		case order.Uint32(c.buffer[8:]) != c.own.Seq: // a late answer to an earlier request
		case order.Uint16(c.buffer[4:]) != unix.NLMSG_ERROR:
			return errGarbled
		default:
			if no := -int32(order.Uint32(c.buffer[unix.SizeofNlMsghdr:])); no != 0 {
				return hint(syscall.Errno(no))
			}
			return nil
		}
	}
}
