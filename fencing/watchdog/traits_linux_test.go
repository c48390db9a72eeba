package watchdog

import (
	"errors"
	"testing"
	"testing/fstest"

	"golang.org/x/sys/unix"
)

// TestTraits has the option bits and the files in /sys of real drivers.
func TestTraits(t *testing.T) {
	const usual = unix.WDIOF_SETTIMEOUT | unix.WDIOF_KEEPALIVEPING
	const magic, first = usual | unix.WDIOF_MAGICCLOSE, "class/watchdog/watchdog0/nowayout"
	for _, tt := range []struct {
		name, identity      string
		options             uint32
		file, text          string
		never, always, fake bool
	}{
		{name: "the usual", identity: "iTCO_wdt", options: magic, file: first, text: "0\n"},
		{name: "nowayout", identity: "iTCO_wdt", options: magic, file: first, text: "1\n", never: true},
		{name: "no magic close", identity: "x", options: usual, always: true},
		{name: "no magic close, nowayout", identity: "x", options: usual, file: first, text: "1\n", never: true},
		{name: "alarm", identity: "iamt_wdt", options: usual | unix.WDIOF_ALARMONLY, always: true, fake: true},
		{name: "IPMI", identity: "IPMI", file: ipmiParameters + "nowayout", text: "N\n"},
		{name: "IPMI beside another device", identity: "IPMI", file: first, text: "1\n"},
		{name: "IPMI, nowayout", identity: "IPMI", file: ipmiParameters + "nowayout", text: "Y\n", never: true},
		{name: "IPMI switches off", identity: "IPMI", file: ipmiParameters + "action", text: "power_off\n"},
		{name: "IPMI does nothing", identity: "IPMI", file: ipmiParameters + "action", text: "none\n", fake: true},
	} {
		drv := driver{identity: tt.identity, options: tt.options, number: unix.Mkdev(10, 130), sys: fstest.MapFS{tt.file: {Data: []byte(tt.text)}}}
		d := Device{driver: drv, closing: drv.closing()}
		if err := drv.resets(); d.NoWayOut() != tt.never || d.StopsOnClose() != tt.always || errors.Is(err, ErrNoReset) != tt.fake {
			t.Errorf("%s: no way out: %t, stops on close: %t, %v", tt.name, d.NoWayOut(), d.StopsOnClose(), err)
		}
	}
}

func TestRefusedTimeout(t *testing.T) {
	for _, tt := range []struct {
		identity string
		err      error
		keeps    bool
	}{{"x", unix.EINVAL, true}, {"x", unix.EOPNOTSUPP, true}, {"x", unix.ENOTTY, true}, {"x", unix.EIO, false}, {"IPMI", unix.EINVAL, false}} {
		if got := (driver{identity: tt.identity}).keepsTimeout(tt.err); got != tt.keeps {
			t.Errorf("%s, %v: the timeout that is read back counts: %t", tt.identity, tt.err, got)
		}
	}
}
