package vm

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"time"
)

// Machine describes a machine. It can be booted more than once.
type Machine struct {
	// Modules are loaded before the command runs, in this order and with their dependencies. Parameters may follow a
	// name: "i6300esb heartbeat=10".
	Modules []string
	// Spare modules are in the machine, but the kernel loads them only when something needs them.
	Spare []string
	// Programs are copied to the same path as on this host, with their shared libraries. A name without a slash is
	// looked up in PATH.
	Programs []string
	// Files are copied into the machine. The key is the path there, the value the path on this host. A directory is
	// copied with everything in it.
	Files map[string]string
	// Env is added to the command's environment, as NAME=VALUE.
	Env []string
	// Command runs as root. When it ends, the machine ends.
	Command []string
	// Devices are additional devices, in the format of qemu's -device.
	Devices []string
	// MemoryMiB is the machine's memory; 0: 1024.
	MemoryMiB int
	// Fast makes an instruction take 1 ns of the machine's time instead of 4. So programs can do four times as much in
	// the same time. The host still needs as long for each instruction.
	Fast bool
	// Live makes the machine's time that of this host, so that it can talk to others. The clock stands still while the
	// machine is paused; only its real-time clock, /dev/rtc0, goes on.
	Live bool
	// Taps connect the machine to networks on this host. The machine's first network card is eth0. It needs the modules
	// virtio_pci and virtio_net.
	Taps []Tap
	// Under is a command that starts the emulator and takes its place, for example in the network namespace of the taps.
	Under []string
	// Out gets the command's output as soon as it is printed; nil: nobody does. If writing to Out fails, it gets no
	// more, but the machine continues.
	Out io.Writer
	// Oldest boots the oldest kernel that Debian's packages give, Linux 5.10, instead of that of this host's release.
	Oldest bool
	// ARM64 emulates an arm64 machine instead of an amd64 one. This host's programs cannot run there: leave Programs empty, and put
	// static programs for arm64 into Files. The machine's shell is that of busybox.
	ARM64 bool
}

// Tap is a network card of the machine.
type Tap struct {
	Name string // of a tap device on this host
	MAC  net.HardwareAddr
}

// End says how a machine ended.
type End uint8

// The ways in which a machine ends. The zero End means that nobody saw it end.
const (
	Vanished      End = iota // qemu ended and did not say why
	PoweredOff               // the command has ended
	Reset                    // the machine reset itself after a panic or on request
	WatchdogReset            // the hardware watchdog reset the machine
)

// String describes the end.
func (e End) String() string {
	names := [...]string{"vanished", "powered off", "reset", "reset by its watchdog"}
	if int(e) < len(names) {
		return names[e]
	}
	return fmt.Sprintf("End(%d)", uint8(e))
}

// Result is the result of a machine.
type Result struct {
	End    End
	Exit   int           // the command's exit status; -1: the machine was not powered off
	Output string        // the command's standard output and standard error
	Took   time.Duration // on this host's clock
	// Console has the kernel's messages, and the errors before the command ran.
	Console string
}

// Err returns nil if the command ended with status 0. Otherwise the error says what happened, and has the end of the
// output.
func (r *Result) Err() error {
	if r.End == PoweredOff && r.Exit == 0 {
		return nil
	}
	what := fmt.Sprintf("the command ended with status %d", r.Exit)
	if r.End != PoweredOff {
		what = "the machine has " + r.End.String()
		if r.End == Reset || r.End == WatchdogReset {
			what = "the machine was " + r.End.String()
		}
	}
	return fmt.Errorf("%s after %v; it printed:\n%s\nand its kernel said:\n%s", what, r.Took.Round(time.Millisecond), tail(r.Output), tail(r.Console))
}

func tail(text string) string {
	const most = 40
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-most):], "\n")
}

// Run boots the machine and waits until it has ended. If ctx ends first, Run switches the machine off, and returns the
// output so far with the error. If this host lacks something, the error says what. It is not an error if the command
// fails or the machine resets.
func (m Machine) Run(ctx context.Context) (Result, error) {
	r, err := m.Start(ctx)
	if err != nil {
		return Result{}, err
	}
	return r.Wait()
}

// Start boots the machine and does not wait. When ctx ends, the machine is switched off.
func (m Machine) Start(ctx context.Context) (*Running, error) {
	qemu, err := exec.LookPath(m.board().emulator)
	if err != nil {
		return nil, fmt.Errorf("find the emulator: %w; install the package %s (%w)", err, m.board().debianPackage, ErrMissing)
	}
	kernel, err := findKernel(m.kernelKind())
	if err != nil {
		return nil, err
	}
	image, err := kernel.initramfs(m)
	if err != nil {
		return nil, err
	}
	return m.boot(ctx, qemu, kernel, image)
}
