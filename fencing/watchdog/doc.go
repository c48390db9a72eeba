// Package watchdog controls a hardware watchdog: a timer that resets the machine unless it is reset itself ("petted")
// in time. It is the last resort when neither the daemon nor the kernel can stop a guarded service.
//
// After [Open] the machine is reset unless somebody keeps calling [Device.Pet]. Only [Device.Disarm] stops
// the timer. If the process ends in any other way, the timer keeps running: a killed daemon has to be back in
// time, or the machine is reset. The next process that opens the device continues with the running timer.
// Some drivers differ: see [Device.NoWayOut] and [Device.StopsOnClose].
//
// Package node decides when the device may be petted and for how long. This package refuses to pet if the
// machine could then outlive the deadline that it was given. It starts no goroutine that pets, because a
// hanging main loop must stop the petting.
//
// Start reading at [Device]. The kernel's interface is described in
// Documentation/watchdog/watchdog-api.rst of Linux.
package watchdog
