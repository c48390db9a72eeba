package vm

// board is the emulated hardware of one architecture.
type board struct {
	emulator      string
	debianPackage string   // contains the emulator
	hardware      []string // qemu's arguments for the board, the processor and the two serial ports
	console       string   // the serial port for the kernel's messages, as the machine names it
	output        string   // the serial port for the command's output
}

func (m Machine) board() board {
	if m.ARM64 {
		// The Cortex-A53 is the processor of a Raspberry Pi 3. The board has only one serial port, so the second one is a PCI card.
		return board{
			emulator:      "qemu-system-aarch64",
			debianPackage: "qemu-system-arm",
			hardware: []string{
				"-machine", "virt", "-cpu", "cortex-a53", "-serial", "chardev:console", "-device", "pci-serial,chardev=output",
			},
			console: "ttyAMA0",
			output:  "ttyS0",
		}
	}
	return board{
		emulator:      "qemu-system-x86_64",
		debianPackage: "qemu-system-x86",
		hardware:      []string{"-machine", "q35", "-cpu", "max", "-serial", "chardev:console", "-serial", "chardev:output"},
		console:       "ttyS0",
		output:        "ttyS1",
	}
}
