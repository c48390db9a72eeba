package ipvs

import (
	"errors"
	"os"
	"runtime"

	"github.com/vishvananda/netns"
)

// expireNoDestFile is the only way to that setting: netlink does not have it.
const expireNoDestFile = "/proc/sys/net/ipv4/vs/expire_nodest_conn"

// expiresNoDest reports whether the setting is known to be on. If it cannot be read, setting it names the cause.
func (c *Conn) expiresNoDest() bool {
	var text []byte
	err := c.inNamespace(func() (err error) {
		text, err = os.ReadFile(expireNoDestFile)
		return err
	})
	return err == nil && string(text) != "0\n"
}

func (c *Conn) setExpireNoDest(on bool) error {
	value := "0"
	if on {
		value = "1"
	}
	return c.inNamespace(func() error { return os.WriteFile(expireNoDestFile, []byte(value), 0o600) })
}

// inNamespace calls f in the network namespace of IPVS. What /proc/sys/net shows depends on the thread that opens it.
func (c *Conn) inNamespace(f func() error) error {
	if c.namespace == 0 {
		return f()
	}
	runtime.LockOSThread()
	home, err := netns.Get()
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	defer home.Close()
	if err = netns.Set(netns.NsHandle(c.namespace)); err == nil {
		err = f()
		if stuck := netns.Set(home); stuck != nil {
			return errors.Join(err, stuck) // the thread stays locked, so that no other goroutine gets it
		}
	}
	runtime.UnlockOSThread()
	return err
}
