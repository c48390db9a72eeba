package vm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const defaultMemory = 1024

// Running is a machine that was started.
type Running struct {
	ended  chan struct{} // closed when result and err are set
	result Result
	err    error

	orders sync.Mutex // held while an order is carried out
	wires  *wires
}

// Wait waits until the machine has ended.
func (r *Running) Wait() (Result, error) {
	<-r.ended
	return r.result, r.err
}

// Pause makes the machine stand still, as a hypervisor does for a snapshot or a migration. It returns when that began.
func (r *Running) Pause() (time.Time, error) { return r.order("stop", "STOP") }

// Continue ends a pause, and returns when the machine went on.
func (r *Running) Continue() (time.Time, error) { return r.order("cont", "RESUME") }

// order gives the emulator a command, and returns when the event happened that the command causes.
func (r *Running) order(command, event string) (time.Time, error) {
	r.orders.Lock()
	defer r.orders.Unlock()
	if _, err := io.WriteString(r.wires.commands, `{"execute":"`+command+`"}`+"\n"); err != nil {
		return time.Time{}, fmt.Errorf("tell the emulator %q: %w", command, err)
	}
	for {
		select {
		case m := <-r.wires.moved:
			if m.name == event {
				return m.at, nil
			}
		case <-r.ended:
			return time.Time{}, fmt.Errorf("tell the emulator %q: the machine has ended", command)
		}
	}
}

// boot starts qemu with the kernel and the file system. It closes the file system.
func (m Machine) boot(ctx context.Context, qemu string, k *kernel, image *os.File) (*Running, error) {
	argv := append(slices.Clone(m.Under), append([]string{qemu}, m.arguments(k)...)...)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	w, err := wire(cmd, image)
	if err != nil {
		return nil, errors.Join(err, image.Close())
	}
	r := &Running{ended: make(chan struct{}), wires: w}
	go func() {
		defer close(r.ended)
		defer image.Close()
		r.result, r.err = w.follow(ctx, cmd, m.Out)
	}()
	return r, nil
}

// follow runs the emulator until it ends, and returns what the machine did.
func (w *wires) follow(ctx context.Context, cmd *exec.Cmd, out io.Writer) (r Result, err error) {
	var complaints strings.Builder
	cmd.Stderr = &complaints
	begun := time.Now()
	ran := make(chan error, 1)
	go func() { ran <- w.run(cmd) }()
	var readers sync.WaitGroup
	readers.Go(func() { r.Output = readAll(w.output, out) })
	readers.Go(func() { r.Console = readAll(w.console, nil) })
	readers.Go(func() { r.End = w.listen() })
	err = <-ran
	readers.Wait()
	r.Took = time.Since(begun)
	r.Exit = r.takeStatus()
	switch {
	case ctx.Err() != nil:
		return r, fmt.Errorf("the machine was switched off after %v: %w; it printed:\n%s\nand its kernel said:\n%s",
			r.Took.Round(time.Millisecond), ctx.Err(), tail(r.Output), tail(r.Console))
	case err != nil:
		return r, fmt.Errorf("run the emulator: %w: %s", err, strings.TrimSpace(complaints.String()))
	}
	return r, nil
}

// arguments returns qemu's arguments. A reset ends the machine, like switching it off. Each instruction advances the
// machine's time by 2^shift ns. While the machine is idle, its time jumps. The time of a live machine is the host's.
func (m Machine) arguments(k *kernel) []string {
	memory := m.MemoryMiB
	if memory == 0 {
		memory = defaultMemory
	}
	shift := "2"
	if m.Fast {
		shift = "0"
	}
	clock := []string{"-icount", "shift=" + shift + ",sleep=off", "-rtc", "clock=vm"}
	if m.Live {
		clock = []string{"-rtc", "clock=host"}
	}
	board := m.board()
	args := []string{
		"-accel", "tcg", "-m", strconv.Itoa(memory),
		"-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-kernel", filepath.Join(k.dir, "vmlinux"), "-initrd", "/proc/self/fd/5",
		"-append", "console=" + board.console + " quiet loglevel=4 panic=-1 random.trust_cpu=on mitigations=off cryptomgr.notests " + mark,
		"-qmp", "stdio",
		"-chardev", "file,id=output,path=/proc/self/fd/3", "-chardev", "file,id=console,path=/proc/self/fd/4",
	}
	args = slices.Concat(args, board.hardware, clock)
	for i, tap := range m.Taps {
		id := "tap" + strconv.Itoa(i)
		args = append(args, "-netdev", "tap,script=no,downscript=no,id="+id+",ifname="+tap.Name,
			"-device", "virtio-net-pci,romfile=,netdev="+id+",mac="+tap.MAC.String())
	}
	for _, d := range m.Devices {
		args = append(args, "-device", d)
	}
	return args
}

// wires are this process's ends of the emulator's pipes.
type wires struct {
	output, console, words *os.File
	commands               io.WriteCloser
	moved                  chan moved // when the machine stood still or went on
	theirs                 []*os.File // the emulator's ends; close them here once it runs
}

// wire connects the emulator's files: 3 for the machine's output, 4 for its console, 5 for its file system, and the
// standard ones for the emulator's own protocol.
func wire(cmd *exec.Cmd, image *os.File) (*wires, error) {
	w := wires{moved: make(chan moved, 16)}
	for _, mine := range []**os.File{&w.output, &w.console, &w.words} {
		from, to, err := os.Pipe()
		if err != nil {
			return nil, fmt.Errorf("make a pipe for the emulator: %w", err)
		}
		*mine = from
		w.theirs = append(w.theirs, to)
	}
	cmd.ExtraFiles, cmd.Stdout = []*os.File{w.theirs[0], w.theirs[1], image}, w.theirs[2]
	var err error
	if w.commands, err = cmd.StdinPipe(); err != nil {
		return nil, fmt.Errorf("make a pipe for the emulator: %w", err)
	}
	return &w, nil
}

// run runs the emulator until it ends. If this process dies, the kernel kills the emulator. That depends on the thread
// that started it, so run keeps the thread.
func (w *wires) run(cmd *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err := cmd.Start()
	for _, f := range w.theirs {
		_ = f.Close() // the emulator has its own copy
	}
	if err != nil {
		_ = w.commands.Close() // Start's error says enough
		return err
	}
	return cmd.Wait()
}

// readAll reads everything from a serial port, and also passes it on to out.
func readAll(from *os.File, out io.Writer) string {
	defer from.Close()
	if out == nil {
		out = io.Discard
	}
	var all strings.Builder
	if _, err := io.Copy(io.MultiWriter(&all, out), from); err != nil {
		// The listener has gone, or reading has failed. Keep what is still there.
		_, _ = io.Copy(&all, from)
	}
	return strings.ReplaceAll(all.String(), "\r", "")
}

// takeStatus removes init's last line from the output, and returns the status in it.
func (r *Result) takeStatus() int {
	i := strings.LastIndex(r.Output, "\n"+ended)
	if i < 0 {
		return -1
	}
	n, err := strconv.Atoi(strings.TrimSpace(r.Output[i+1+len(ended):]))
	if err != nil || r.End != PoweredOff {
		return -1
	}
	r.Output = r.Output[:i]
	return n
}
