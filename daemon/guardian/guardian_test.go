package guardian

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
)

// patience is how long a test waits for something that has to happen.
const patience = 20 * time.Second

// TestMain makes the test binary run as a worker, or as a guardian in its own process.
func TestMain(m *testing.M) {
	if _, ok := os.LookupEnv(pauseName); ok {
		os.Exit(work(os.Args[1], os.Args[2]))
	}
	if diary := os.Getenv("GUARDIAN_TEST"); diary != "" {
		signals := make(chan os.Signal, 4)
		signal.Notify(signals, syscall.SIGTERM)
		os.Exit(Run(config(diary, "steady", signals, os.Stderr)))
	}
	os.Exit(m.Run())
}

// work is a worker of the given kind. It writes a line into its diary for each thing that happens to it.
func work(kind, diary string) int {
	link, err := Inherit()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 9
	}
	write := func(format string, args ...any) {
		f, err := os.OpenFile(diary, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err == nil {
			_, err = fmt.Fprintf(f, format+"\n", args...)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP)
	link.Here()
	if kind != "stillborn" {
		link.Beat()
	}
	fit := kind != "stillborn" && kind != "unfit" // the latter as after a long clean-up
	if fit {
		link.Notify("READY=1")
	}
	write("start %d %v", os.Getpid(), link.Pause) // only now: a test may kill it at once, and takes it for ready
	if !fit {
		return 7
	}
	if kind == "leaves" {
		link.Again()
		return 0
	}
	if kind == "rests" {
		link.Rest()
		return 0
	}
	if file, is := strings.CutPrefix(kind, "traces:"); is { // the end of a traced process is hidden from its parent until the tracer ends
		runtime.LockOSThread()
		text, _ := os.ReadFile(file)
		for ; len(text) == 0; text, _ = os.ReadFile(file) {
			<-time.After(tickEvery)
			link.Beat()
		}
		n, _ := strconv.Atoi(string(text))
		write("traces: %v", unix.PtraceSeize(n))
	}
	if kind == "deaf" {
		signal.Ignore(TakeOver)
	}
	if kind == "refuses" {
		link.Final()
		return 2
	}
	var beat <-chan time.Time
	if kind != "hangs" {
		beat = time.Tick(BeatEvery / 2)
	}
	for {
		select {
		case <-beat:
			link.Beat()
		case s := <-signals:
			write("%v", s)
			switch {
			case s == syscall.SIGHUP:
			case kind == "dies-stopping":
				panic("on the way out")
			case kind == "stubborn", kind == "hangs":
			default:
				link.Final()
				return 0
			}
		case <-link.Gone():
			write("orphaned")
			return 0
		}
	}
}

func config(diary, kind string, signals <-chan os.Signal, log *os.File) Config {
	return Config{
		Workers: []Worker{{Name: "test", Args: []string{kind, diary}}},
		Signals: signals, Logger: slog.New(slog.NewTextHandler(log, nil)),
	}
}

// run is a guardian under test, in this process.
type run struct {
	t       *testing.T
	diary   string
	signals chan os.Signal
	code    chan int

	mu   sync.Mutex // guards told
	told []string
}

func guard(t *testing.T, kind string, change func(*Config)) *run {
	t.Helper()
	r := &run{t: t, diary: filepath.Join(t.TempDir(), "diary"), signals: make(chan os.Signal), code: make(chan int, 1)}
	log, err := os.Create(r.diary + ".log")
	if err != nil {
		t.Fatal(err)
	}
	cfg := config(r.diary, kind, r.signals, log)
	cfg.Notify = func(state string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.told = append(r.told, state)
	}
	if change != nil {
		change(&cfg)
	}
	go func() { r.code <- Run(cfg) }()
	t.Cleanup(func() {
		log.Close()
		if t.Failed() {
			text, _ := os.ReadFile(r.diary + ".log")
			t.Logf("log:\n%s\ndiary:\n%s", text, strings.Join(lines(r.diary), "\n"))
		}
	})
	return r
}

func lines(path string) []string {
	text, _ := os.ReadFile(path) // an error means that there is no diary yet
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// line waits for line n of the diary, which has to begin with the given text.
func (r *run) line(n int, begins string) string {
	r.t.Helper()
	awaitLine(r.t, r.diary, n)
	got := lines(r.diary)[n]
	if !strings.HasPrefix(got, begins) {
		r.t.Fatalf("line %d of the diary is %q, want %q", n, got, begins)
	}
	return got
}

func awaitLine(t *testing.T, diary string, n int) {
	t.Helper()
	await.That(t, fmt.Sprintf("line %d of the diary", n), func() bool {
		l := lines(diary)
		return await.Seen(t, len(l)) > n && l[0] != ""
	})
}

func (r *run) pid(n int) int { r.t.Helper(); return pidOf(r.t, r.line(n, "start ")) }

func pidOf(t *testing.T, line string) int {
	t.Helper()
	words := strings.Fields(line)
	if len(words) < 2 {
		t.Fatalf("no process in %q", line)
	}
	pid, err := strconv.Atoi(words[1])
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// tells waits until the guardian has told the service manager of a state.
func (r *run) tells(state string) {
	r.t.Helper()
	await.That(r.t, state, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.Contains(await.Seen(r.t, r.told), state)
	})
}

func (r *run) ends(code int) {
	r.t.Helper()
	select {
	case got := <-r.code:
		if got != code {
			r.t.Fatalf("exit code %d, want %d", got, code)
		}
	case <-time.After(patience):
		r.t.Fatal("the guardian does not end")
	}
}

func kill(t *testing.T, pid int, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(pid, s); err != nil {
		t.Fatalf("signal %v to %d: %v", s, pid, err)
	}
}

func TestAWorkerThatRefusesIsNotStartedAgain(t *testing.T) {
	for kind, code := range map[string]int{"refuses": 2, "stillborn": 7, "unfit": 7} {
		r := guard(t, kind, nil)
		r.ends(code)
		if n := len(lines(r.diary)); n != 1 {
			t.Errorf("%s: started %d times, want once", kind, n)
		}
	}
}

// A worker that has left everything in place asks for the whole program to be executed again.
func TestAWorkerThatLeavesEndsTheGuardian(t *testing.T) {
	guard(t, "leaves", nil).ends(Again)
}

// A killed worker is replaced at once. If its successors die too, they are told to wait after their clean-up.
func TestAKilledWorkerIsReplaced(t *testing.T) {
	r := guard(t, "steady", nil)
	for n, pause := range []string{" 0s", " 0s", " 100ms", " 200ms"} {
		pid := r.pid(n)
		if line := r.line(n, "start "); !strings.HasSuffix(line, pause) {
			t.Errorf("process %d was started so: %q, want%s", n, line, pause)
		}
		kill(t, pid, syscall.SIGKILL)
	}
	r.line(4, "start ")
	r.signals <- syscall.SIGTERM
	r.line(5, "terminated")
	r.ends(0)
}

// A frozen worker is replaced, and so is one whose loop hangs.
func TestAHungWorkerIsReplaced(t *testing.T) {
	r := guard(t, "steady", nil)
	kill(t, r.pid(0), syscall.SIGSTOP)
	r.line(1, "start ")
	r.signals <- syscall.SIGTERM
	r.ends(0)

	r = guard(t, "hangs", nil)
	first := r.pid(0)
	if r.pid(1) == first {
		t.Error("the hung process was not replaced")
	}
	if err := syscall.Kill(first, 0); err == nil {
		t.Error("its successor was started while it lived")
	}
	r.signals <- syscall.SIGTERM
	r.signals <- syscall.SIGTERM
	r.ends(1)
}

func TestSignalsReachTheWorker(t *testing.T) {
	r := guard(t, "stubborn", nil)
	pid := r.pid(0)
	r.tells("READY=1") // the guardian passes no signal on until it has heard from the worker
	r.signals <- syscall.SIGHUP
	r.line(1, "hangup")
	r.signals <- syscall.SIGTERM
	r.line(2, "terminated")
	r.signals <- syscall.SIGINT // a second one ends the worker, whether it cooperates or not
	r.ends(1)
	if err := syscall.Kill(pid, 0); err == nil {
		t.Error("the worker lives on")
	}
}

// A worker that dies during the stop has left something behind: one more is started to clean up.
func TestAWorkerThatDiesWhileItStops(t *testing.T) {
	r := guard(t, "dies-stopping", nil)
	r.pid(0)
	r.signals <- syscall.SIGTERM
	r.line(1, "terminated")
	r.line(2, "start ")
	r.ends(2) // the exit code of the panic, as before
}

// The guardian passes the worker's messages on to systemd. It sends WATCHDOG=1 only while the worker beats.
func TestTheServiceManagerIsTold(t *testing.T) {
	r := guard(t, "steady", func(c *Config) { c.Watchdog = tickEvery })
	r.tells("READY=1")
	r.tells("WATCHDOG=1")
	r.signals <- syscall.SIGTERM
	r.ends(0)
}

func TestALimitSilencesTheWatchdog(t *testing.T) {
	var log bytes.Buffer
	told := 0
	g := &guardian{Config: Config{
		Limit: defaultMax, Watchdog: tickEvery, Notify: func(string) { told++ },
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}}
	w := &worker{up: true, killed: true} // and the kernel does not let the process die
	w.cmd = child()
	g.workers = []*worker{w}
	for range 2 * ticks(defaultMax) {
		g.tick(1)
	}
	if told != ticks(defaultMax)-1 {
		t.Errorf("the watchdog was told %d times, want it until the limit, %d", told, ticks(defaultMax)-1)
	}
}

func child() *exec.Cmd { return exec.Command("/proc/self/exe") }

// apart starts a guardian in its own process, and returns the process and its diary.
func apart(t *testing.T) (pid int, diary string) {
	t.Helper()
	diary = filepath.Join(t.TempDir(), "diary")
	cmd := child()
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), "GUARDIAN_TEST="+diary)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	awaitLine(t, diary, 0)
	return cmd.Process.Pid, diary
}

// When the guardian is killed, its worker stops in order.
func TestTheWorkerGoesWithItsGuardian(t *testing.T) {
	pid, diary := apart(t)
	worker := pidOf(t, lines(diary)[0])
	if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", worker)); err != nil || !strings.HasPrefix(filepath.Base(os.Args[0]), strings.TrimSpace(string(name))) {
		t.Errorf("ps calls the worker %q, want the program's name: %v", name, err)
	}
	kill(t, pid, syscall.SIGKILL)
	awaitLine(t, diary, 1)
	if got := lines(diary)[1]; got != "terminated" && got != "orphaned" {
		t.Errorf("the worker heard %q of it", got)
	}
	await.That(t, "the worker's end", func() bool { return syscall.Kill(worker, 0) != nil })
}

// If all processes stood still, no worker counts as hung: the machine was suspended or too busy.
func TestAllStandStill(t *testing.T) {
	pid, diary := apart(t)
	worker := pidOf(t, lines(diary)[0])
	kill(t, pid, syscall.SIGSTOP)
	kill(t, worker, syscall.SIGSTOP)
	<-time.After(3 * defaultMax / 2)
	kill(t, pid, syscall.SIGCONT) // the guardian continues first: it must not judge by the clock
	kill(t, worker, syscall.SIGCONT)
	kill(t, pid, syscall.SIGTERM)
	awaitLine(t, diary, 1)
	if got := lines(diary)[1]; got != "terminated" {
		t.Errorf("after the stand-still came %q, want the same worker to stop in order", got)
	}
}
