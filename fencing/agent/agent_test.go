package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// script is a fence agent that follows the protocol. Its device is a file that contains on or off. Parameters
// make the agent lie, fail or hang.
const script = `#!/bin/sh
action=reboot
while IFS='=' read -r key value; do
	case $key in
	action) action=$value ;;
	device) device=$value ;;
	mood) mood=$value ;;
	nodename) nodename=$value ;;
	esac
done
echo "$action $nodename" >>"$device.log"
case $action-$mood in
off-lies) exit 0 ;;
off-fails) echo "the device does not answer" >&2; exit 1 ;;
off-once) if [ -e "$device.tried" ]; then echo off >"$device"; exit 0; fi; : >"$device.tried"; exit 1 ;;
off-slow) setsid sh -c "touch $device.up; sleep 1; echo off >$device" >/dev/null 2>&1 &
	while [ ! -e "$device.up" ]; do sleep 0.01; done ;;
off-hangs) sleep 1000 & echo $! >"$device.child"; echo $$ >"$device.pid"; wait ;;
off-*) echo off >"$device" ;;
on-*) echo on >"$device" ;;
status-confused) echo "Status: ON"; exit 2 ;;
status-*) if [ "$(cat "$device")" = off ]; then echo "Status: OFF"; exit 2; fi; echo "Status: ON" ;;
monitor-nice) nice >"$device.nice" ;;
monitor-dead) echo "no route to the device" >&2; exit 1 ;;
monitor-*) ;;
metadata-strange) echo '<resource-agent name="x"><actions><action name="on"/></actions></resource-agent>' ;;
metadata-*) cat <<'XML'
<?xml version="1.0" ?>
<resource-agent name="fence_file" shortdesc="a file">
<parameters><parameter name="device" required="1"/></parameters>
<actions><action name="on" automatic="0"/><action name="off"/><action name="status"/><action name="monitor"/></actions>
</resource-agent>
XML
;;
*) exit 1 ;;
esac
`

// device creates an agent with its device, which is switched on.
func device(t *testing.T, mood string) (*Agent, string) {
	t.Helper()
	dir := t.TempDir()
	program, file := filepath.Join(dir, "fence_file"), filepath.Join(dir, "device")
	if err := os.WriteFile(program, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("on\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return New(Config{
		Program: program, Target: "lb02", Retries: 1, Timeout: 10 * time.Second,
		Parameters: []Parameter{{"device", file}, {"mood", mood}},
	}), file
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// TestAgentHasItsOwnScheduling: the daemon may run with another priority. A fence agent does not inherit it.
func TestAgentHasItsOwnScheduling(t *testing.T) {
	needs.Priorities(t)
	a, file := device(t, "nice")
	runtime.LockOSThread() // never unlocked, so that the thread ends with the test
	usual, err := unix.SchedGetAttr(os.Getppid(), 0)
	if err == nil {
		err = unix.Setpriority(unix.PRIO_PROCESS, unix.Gettid(), int(usual.Nice)-7)
	}
	if err == nil {
		err = a.Check(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := read(t, file+".nice"); got != strconv.Itoa(int(usual.Nice)) {
		t.Errorf("the agent ran with nice %s, want %d", got, usual.Nice)
	}
}

func TestOff(t *testing.T) {
	for _, tt := range []struct {
		mood   string
		verify time.Duration
		ok     bool
		calls  string
	}{
		{"well", 0, true, "off lb02,status lb02"},
		{"once", 0, true, "off lb02,status lb02,off lb02,status lb02"},
		{"slow", 20 * time.Second, true, ""},
		{"lies", 0, false, "off lb02,status lb02,off lb02,status lb02"},
		{"fails", 0, false, "off lb02,status lb02,off lb02,status lb02"},
	} {
		t.Run(tt.mood, func(t *testing.T) {
			a, file := device(t, tt.mood)
			a.cfg.Verify = tt.verify
			err := a.Off(t.Context())
			if (err == nil) != tt.ok || !tt.ok && !errors.Is(err, ErrNotOff) {
				t.Errorf("ended with %v", err)
			}
			if off := read(t, file) == "off"; off != tt.ok {
				t.Errorf("it is off: %t", off)
			}
			if calls := strings.ReplaceAll(read(t, file+".log"), "\n", ","); tt.calls != "" && calls != tt.calls {
				t.Errorf("called: %s, want %s", calls, tt.calls)
			}
		})
	}
}

func TestReboot(t *testing.T) {
	a, file := device(t, "well")
	a.cfg.Reboot = true
	if err := a.Off(t.Context()); err != nil {
		t.Fatal(err)
	}
	if calls := strings.ReplaceAll(read(t, file+".log"), "\n", ","); calls != "off lb02,status lb02,on lb02" {
		t.Errorf("called: %s", calls)
	}
}

// An agent is not trusted if its output and its exit status differ.
func TestConfused(t *testing.T) {
	a, _ := device(t, "confused")
	if state, err := a.Status(t.Context()); state != Unknown || err == nil {
		t.Errorf("%v, %v", state, err)
	}
	if err := a.Off(t.Context()); !errors.Is(err, ErrNotOff) {
		t.Errorf("ended with %v", err)
	}
}

// An agent that hangs is killed, together with all processes that it has started.
func TestHangs(t *testing.T) {
	a, file := device(t, "hangs")
	a.cfg.Timeout = 500 * time.Millisecond
	if _, err := a.call(t.Context(), "off"); err == nil || !strings.Contains(err.Error(), "killed after 500 ms") {
		t.Errorf("ended with %v", err)
	}
	for _, pid := range noted(file) {
		gone(t, pid)
	}

	// On a busy machine the timeout may come before the agent has started anything. This call ends only when it has.
	a, file = device(t, "hangs")
	a.cfg.Timeout = time.Hour
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { _, err := a.call(ctx, "off"); ended <- err }()
	await.That(t, "the agent and its child run", func() bool { return await.Seen(t, len(noted(file))) == 2 })
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("ended with %v", err)
	}
	for _, pid := range noted(file) {
		gone(t, pid)
	}
}

// noted returns the processes that a hanging agent has noted so far beside its device: itself and its child.
func noted(device string) (pids []int) {
	for _, name := range []string{".pid", ".child"} {
		text, _ := os.ReadFile(device + name) // it is missing at first
		if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// gone waits until a process has exited. A zombie counts as exited.
func gone(t *testing.T, pid int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		if err != nil || strings.Contains(string(stat), ") Z ") || errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("process %d lives: %s", pid, stat)
		}
	}
}

func TestCheck(t *testing.T) {
	for mood, want := range map[string]string{"well": "", "strange": "does not support the actions off, status", "dead": "no route to the device"} {
		a, _ := device(t, mood)
		err := a.Check(t.Context())
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", mood, err, want)
		}
	}
	missing := New(Config{Program: "/nowhere/fence_x", Timeout: time.Second})
	if err := missing.Check(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a program that is not there: %v", err)
	}
}

func TestParseStatus(t *testing.T) {
	for _, tt := range []struct {
		exit int
		text string
		want State
	}{
		{0, "", On},
		{0, "Status: ON\n", On},
		{2, "Status: OFF", Off},
		{2, "", Off},
		{2, "connecting\nstatus:  off \n", Off},
		{1, "", Unknown},
		{1, "Status: OFF", Unknown},
		{0, "Status: OFF", Unknown},
		{2, "Status: ON", Unknown},
		{2, "Status: OFF\nStatus: ON\n", Unknown},
		{2, "Status: maybe", Unknown},
		{255, "", Unknown},
		{-1, "", Unknown},
	} {
		if got := ParseStatus(tt.exit, []byte(tt.text)); got != tt.want {
			t.Errorf("exit %d, %q: %v, want %v", tt.exit, tt.text, got, tt.want)
		}
	}
}

// FuzzOutput parses arbitrary output of an agent. It must not panic, and a node only counts
// as off if the exit status says so.
func FuzzOutput(f *testing.F) {
	f.Add(2, []byte("Status: OFF\n"))
	f.Add(0, []byte("junk\n<resource-agent name=\"x\"><actions><action name=\"off\"/></actions></resource-agent>"))
	f.Add(2, []byte("\x00status:off\nSTATUS: on"))
	f.Fuzz(func(t *testing.T, exit int, text []byte) {
		if state := ParseStatus(exit, text); state == Off && exit != exitOff || state == On && exit != exitOn {
			t.Errorf("exit %d, %q: %v", exit, text, state)
		}
		if m, err := ParseMetadata(text); err != nil && !errors.Is(err, ErrMetadata) {
			t.Errorf("%+v, %v", m, err)
		}
	})
}

// TestErrorsAreNotOff: 2 is also the exit status of shells, interpreters and parsers of arguments that have failed.
func TestErrorsAreNotOff(t *testing.T) {
	const offWorks = "#!/bin/sh\ngrep -q action=off && exit 0\n"
	const offFails = "#!/bin/sh\ngrep -q action=off && exit 1\n"
	for _, tt := range []struct {
		name, program string
		status        State // before action=off
		off           bool
	}{
		{"syntax error", "#!/bin/sh\ncase x in\n", Unknown, false},
		{"syntax error after the part for off", offWorks + "case x in\n", Unknown, false},
		{"missing interpreter", "#!/nowhere/python\n", Unknown, false},
		{"missing script", "#!/bin/sh\nexec sh /nowhere/agent\n", Unknown, false},
		{"arguments refused", "#!/bin/sh\necho 'usage: fence_x [-h] --ip IP' >&2; exit 2\n", Unknown, false},
		{"arguments of status refused", offWorks + "echo 'usage: fence_x [-h] --ip IP'; exit 2\n", Unknown, false},
		{"a command of status fails", offWorks + "grep -q on /nowhere/state\n", Unknown, false},
		{"empty file", "", Unknown, false},
		{"does nothing", "#!/bin/sh\n", On, false},
		{"always 2", "#!/bin/sh\nexit 2\n", Unknown, false},
		{"killed by signal 2", offWorks + "echo 'Status: OFF'; kill -INT $$; kill -KILL $$\n", Unknown, false},
		{"hangs after its answer", offWorks + "trap 'exit 2' TERM; echo 'Status: OFF'; sleep 100\n", Unknown, false},
		{"says on", offWorks + "echo 'Status: ON'; exit 2\n", Unknown, false},
		{"says on, on stderr", offWorks + "echo 'Status: ON' >&2; exit 2\n", Unknown, false},
		{"says off and fails", offWorks + "echo 'Status: OFF'; exit 1\n", Unknown, false},
		{"bare 2 after a failure", offFails + "exit 2\n", Unknown, false},
		{"bare 2 after a success", offWorks + "exit 2\n", Unknown, true},
		{"bare 2 with a log", offWorks + "echo 'asking outlet 4' >&2; exit 2\n", Unknown, true},
		{"bare 2 with the same warning as off", "#!/bin/sh\necho 'cannot verify the certificate' >&2\ngrep -q action=off && exit 0\nexit 2\n", Unknown, true},
		{"off already", offFails + "echo 'error: no session' >&2; echo 'Status: OFF'; exit 2\n", Off, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			program := filepath.Join(t.TempDir(), "fence_x")
			if err := os.WriteFile(program, []byte(tt.program), 0o755); err != nil {
				t.Fatal(err)
			}
			a := New(Config{Program: program, Timeout: 10 * time.Second})
			if strings.Contains(tt.program, "sleep") {
				a.cfg.Timeout = 200 * time.Millisecond
			}
			if state, err := a.Status(t.Context()); state != tt.status || (err != nil) != (state == Unknown) {
				t.Errorf("its status is %v, %v; want %v", state, err, tt.status)
			}
			if err := a.Off(t.Context()); (err == nil) != tt.off || err != nil && !errors.Is(err, ErrNotOff) {
				t.Errorf("switching off ended with %v", err)
			}
		})
	}
}
