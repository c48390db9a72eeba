package provision

import "golang.org/x/sys/unix"

// This file warns if a new witness would wear out the SD card on which it stores its data, as on a Raspberry Pi.

// mmcMajor is the major number of SD cards and eMMC: see the kernel's Documentation/admin-guide/devices.txt.
const mmcMajor = 179

// stateDevice returns the number of the device on which the witness stores its data, or 0 if that is unknown.
func stateDevice() uint64 {
	for _, dir := range []string{"/var/lib/solovip", "/var/lib"} { // the first does not exist before the first start
		var stat unix.Stat_t
		if unix.Stat(dir, &stat) == nil {
			return stat.Dev
		}
	}
	return 0
}

// adviseQuorum recommends mode quorum if a new witness stores its data on flash memory, which the writes of mode lease would wear out.
func (h Host) adviseQuorum(device uint64) {
	if unix.Major(device) == mmcMajor {
		h.progress("This host keeps its data on an SD card or eMMC, which the frequent writes in mode lease will wear out. "+
			"Mode quorum writes almost nothing.\n"+
			"To use mode quorum, remove %s before a node joins, and run this again with --quorum.", h.conf())
	}
}
