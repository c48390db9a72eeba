package watchdog

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/text/quote"
)

// Device is an open watchdog. It is not safe for concurrent use.
type Device struct {
	file    *os.File
	path    string
	driver  driver
	closing closing
	timeout time.Duration
}

// ErrLate means that the watchdog was not petted, because it would have reset the machine too late.
var ErrLate = errors.New("no keepalive was sent to the watchdog, because a keepalive would postpone the watchdog's reset " +
	"of this machine past the deadline for stopping its VIPs and guarded services")

// Open opens the device, /dev/watchdog for example, which starts its timer with the timeout that it has. Call
// SetTimeout right after it. A device that does not reset the machine is closed again, and the error wraps ErrNoReset.
func Open(path string) (*Device, error) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	switch {
	case errors.Is(err, unix.EBUSY):
		return nil, fmt.Errorf("cannot open the watchdog: %w: another process is using it: "+
			"turn off systemd's RuntimeWatchdogSec=, and stop any watchdog daemon", err)
	case errors.Is(err, unix.ENOENT):
		return nil, fmt.Errorf("cannot open the watchdog: %w: load the kernel module for this machine's hardware watchdog, "+
			"or softdog if there is none", err)
	case err != nil:
		return nil, fmt.Errorf("cannot open the watchdog: %w", err)
	}
	info, err := unix.IoctlGetWatchdogInfo(int(file.Fd()))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot query %s: %w: the device is not a watchdog", path, err), file.Close())
	}
	var st unix.Stat_t
	_ = unix.Fstat(int(file.Fd()), &st)                                                                                                      // without its number, the device's settings count as unknown
	drv := driver{identity: unix.ByteSliceToString(info.Identity[:]), options: info.Options, number: uint64(st.Rdev), sys: os.DirFS("/sys")} //nolint:unconvert // 32 bits on some processors
	d := &Device{file: file, path: path, driver: drv, closing: drv.closing()}
	if err := drv.resets(); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot use the watchdog %s (%s): %w", path, drv.identity, err), d.Disarm())
	}
	return d, nil
}

// Identity returns the driver's name for the device.
func (d *Device) Identity() string { return d.driver.identity }

// NoWayOut reports whether the device cannot be stopped after it was opened. The machine is then reset some
// time after solovip has ended, even after an orderly shutdown.
func (d *Device) NoWayOut() bool { return d.closing == stopsNever }

// StopsOnClose reports whether any close stops the timer. Such a device resets the machine if this process
// hangs, but not if it is killed.
func (d *Device) StopsOnClose() bool { return d.closing == stopsAlways }

// SetTimeout sets the timeout, in whole seconds, and restarts the timer. It returns the timeout that the
// device has accepted, which may differ.
func (d *Device) SetTimeout(timeout time.Duration) (time.Duration, error) {
	fd := int(d.file.Fd())
	if d.driver.isIPMI() && d.Pretimeout() >= timeout.Truncate(time.Second) { // for other drivers the kernel drops it
		_ = unix.IoctlSetPointerInt(fd, unix.WDIOC_SETPRETIMEOUT, 0) // if the controller fails, so does the next call
	}
	// The option bits do not tell whether this works.
	if err := unix.IoctlSetPointerInt(fd, unix.WDIOC_SETTIMEOUT, int(timeout/time.Second)); err != nil && !d.driver.keepsTimeout(err) {
		return 0, fmt.Errorf("cannot set the timeout of the watchdog %s to %v: %w", d.path, quote.Duration(timeout), err)
	}
	seconds, err := unix.IoctlGetInt(fd, unix.WDIOC_GETTIMEOUT)
	if err == nil && seconds <= 0 {
		err = fmt.Errorf("the device reports an invalid timeout of %d s: configure a different device", seconds)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot read the timeout of the watchdog %s: %w", d.path, err)
	}
	d.timeout = time.Duration(seconds) * time.Second
	return d.timeout, d.count()
}

// count restarts the timer by a write, which every driver supports. The ioctl is optional.
func (d *Device) count() error {
	if _, err := d.file.Write([]byte{0}); err != nil {
		return fmt.Errorf("cannot send a keepalive to the watchdog: %w", err)
	}
	return nil
}

// Timeout returns the timeout that SetTimeout has read from the device.
func (d *Device) Timeout() time.Duration { return d.timeout }

// Pretimeout returns how long before the reset the kernel is notified, for example to panic; 0: not at all.
// The option bits of the device do not tell: the kernel provides pretimeouts itself for drivers without them
// (CONFIG_WATCHDOG_HRTIMER_PRETIMEOUT).
func (d *Device) Pretimeout() time.Duration {
	seconds, err := unix.IoctlGetInt(int(d.file.Fd()), unix.WDIOC_GETPRETIMEOUT)
	if err != nil {
		return 0 // not supported
	}
	return time.Duration(seconds) * time.Second
}

// Pet restarts the timer. It returns ErrLate and does nothing if the machine could then live past the
// deadline by, on the boot clock. A zero by means no deadline.
func (d *Device) Pet(by time.Time) error {
	// This process may have been frozen since the decision to pet.
	if !by.IsZero() && boottime.Now().Add(d.timeout).After(by) {
		return ErrLate
	}
	return d.count()
}

// Disarm stops the timer, if the device allows it, and closes the device.
func (d *Device) Disarm() error {
	_, err := d.file.WriteString("V") // the magic character: closing the device now stops the timer
	if err != nil {
		err = fmt.Errorf("cannot stop the watchdog %s: %w: the watchdog will reset this machine within %v",
			d.path, err, quote.Duration(d.timeout))
	}
	return errors.Join(err, d.Close())
}

// Close closes the device. Its timer keeps running, unless [Device.StopsOnClose].
func (d *Device) Close() error {
	if err := d.file.Close(); err != nil {
		return fmt.Errorf("cannot close the watchdog %s: %w", d.path, err)
	}
	return nil
}
