package watchdog

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"golang.org/x/sys/unix"
)

// ErrNoReset means that the device does not reset the machine when its time is up.
var ErrNoReset = errors.New("this watchdog does not reset the machine")

// closing says what closing the device does to its timer.
type closing uint8

const (
	stopsAfterMagic closing = iota // only a close after the magic character stops it
	stopsNever                     // nowayout
	stopsAlways                    // also the close at the death of the process
)

// ipmiIdentity is the identity of ipmi_watchdog. That driver is older than the kernel's common code for watchdogs. It
// reports no options, although it takes a timeout and knows the magic character, and has its settings in ipmiParameters.
const (
	ipmiIdentity   = "IPMI"
	ipmiParameters = "module/ipmi_watchdog/parameters/"
)

// driver is what the kernel says about a device.
type driver struct {
	identity string
	options  uint32 // WDIOF_...
	number   uint64 // of the device
	sys      fs.FS  // /sys
}

// isIPMI reports whether the driver is ipmi_watchdog.
func (d driver) isIPMI() bool { return d.identity == ipmiIdentity && d.options == 0 }

// setting returns the text of a file in /sys; empty: it cannot be read.
func (d driver) setting(path string) string {
	text, _ := fs.ReadFile(d.sys, path) // a kernel may be built without these files
	return strings.TrimSpace(string(text))
}

// resets returns an error that wraps ErrNoReset if the device is known not to reset the machine or switch it off.
func (d driver) resets() error {
	switch {
	case d.options&unix.WDIOF_ALARMONLY != 0:
		return fmt.Errorf("%w, but only raises an alarm: configure a different device (wdctl describes each one), or load softdog",
			ErrNoReset)
	case d.isIPMI() && d.setting(ipmiParameters+"action") == "none":
		return fmt.Errorf("%w: load ipmi_watchdog with action=reset", ErrNoReset)
	}
	return nil
}

// closing returns what a close does. If nowayout cannot be found out, it is taken to be off.
func (d driver) closing() closing {
	file := fmt.Sprintf("dev/char/%d:%d/nowayout", unix.Major(d.number), unix.Minor(d.number))
	const misc, old = 10, 130 // the first watchdog also exists as a misc device
	switch {
	case d.isIPMI():
		file = ipmiParameters + "nowayout"
	case d.number == unix.Mkdev(misc, old):
		file = "class/watchdog/watchdog0/nowayout"
	}
	switch value := d.setting(file); {
	case value == "1" || value == "Y":
		return stopsNever
	case d.options&unix.WDIOF_MAGICCLOSE != 0 || d.isIPMI():
		return stopsAfterMagic
	}
	return stopsAlways
}

// keepsTimeout reports whether an error of WDIOC_SETTIMEOUT only means that the old timeout stays: the new one is out
// of range, or the device has a fixed one. ipmi_watchdog reports the new timeout even if its controller has refused it.
func (d driver) keepsTimeout(err error) bool {
	return !d.isIPMI() && (errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOTTY))
}
