package control

import (
	"net"
	"net/http"
	"os"
	"os/user"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// readers is the group whose members may read from the socket, if the host has it. Only root and the daemon's own user may
// send commands.
const readers = "solovip"

// share lets a group connect to the socket. The daemon runs without that, too.
func share(path, group string) error {
	g, err := user.LookupGroup(group)
	if err != nil {
		return nil //nolint:nilerr // the host has no such group
	}
	gid, err := strconv.Atoi(g.Gid)
	if err != nil {
		return err
	}
	if err := os.Chown(path, -1, gid); err != nil {
		return err
	}
	return os.Chmod(path, 0o660)
}

// known is a listener whose connections name the user at the other end as their remote address.
type known struct{ net.Listener }

func (l known) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return client{c, peerUser(c)}, nil
}

type client struct {
	net.Conn
	user uid
}

// RemoteAddr returns the user. The HTTP server passes it on as the request's RemoteAddr.
func (c client) RemoteAddr() net.Addr { return c.user }

// uid is a user as an address.
type uid int

const nobody uid = -1 // it is not known who it is

func (uid) Network() string  { return "unix" }
func (u uid) String() string { return strconv.Itoa(int(u)) }

func peerUser(c net.Conn) uid {
	unixConn, ok := c.(*net.UnixConn)
	if !ok {
		return nobody
	}
	who, err := credentials(unixConn)
	if err != nil {
		return nobody
	}
	return uid(who.Uid)
}

// credentials returns the process and the user at the other end of a connection.
func credentials(c *net.UnixConn) (who *unix.Ucred, err error) {
	err = descriptor.Use(c, func(fd int) (err error) {
		who, err = unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
		return err
	})
	return who, err
}

// onlyOwnerCommands refuses everything but reading to other users than root and the daemon's own.
func onlyOwnerCommands(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.RemoteAddr != uid(0).String() && r.RemoteAddr != uid(os.Geteuid()).String() {
			refuse(w, http.StatusForbidden, "user "+r.RemoteAddr+" may only read the status: run this command as root")
			return
		}
		next.ServeHTTP(w, r)
	})
}
