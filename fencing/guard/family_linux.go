package guard

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/quote"
)

// markName is the environment variable that identifies the processes of one start. It distinguishes them from
// later processes with the same IDs.
const markName = "SOLOVIP_GUARD_MARK"

// process is the content of /proc/PID/stat.
type process struct {
	pid, group, session int
	parent              int
	ticks               uint64 // start time, in clock ticks since the boot
	dead                bool   // a zombie, not reaped by its parent yet
}

// family is the session that a start command leads. All members descend from the leader, and the kernel does
// not reuse the session's ID while it has members.
//
// A session with this ID is still the same one if it never was empty in between. That is certain if the
// leader exists, or a member that was seen before, or a process with the mark. Otherwise the processes found
// are doubtful: they are not killed, but they make the state unknown.
type family struct {
	leader int
	ticks  uint64 // start time of the leader
	mark   string
	known  map[int]uint64 // the start times of members seen so far, by process ID
	group  cgroup         // its processes are members too
	strays []process      // descendants outside of both that a kill has found, such as the containers of Podman
	seen   []process      // the members of the session and their descendants, at the last scan
}

// lastSeen returns the leader and the processes that the last scan has found. Some of them may have ended since.
func (f *family) lastSeen() []process {
	if f.leader <= 1 {
		return nil
	}
	return append([]process{{pid: f.leader, ticks: f.ticks}}, f.seen...)
}

// look returns the living members, and the processes that may be members. After an error there may be more.
func (f *family) look() (members, doubtful []process, err error) {
	members, groupErr := f.grouped()
	session, doubtful, err := f.session()
	f.strays = slices.DeleteFunc(f.strays, process.ended)
	for _, p := range slices.Concat(session, f.strays) {
		if !p.isAmong(members) {
			members = append(members, p)
		}
	}
	return members, doubtful, errors.Join(groupErr, err)
}

// session is look without the control group.
func (f *family) session() (members, doubtful []process, err error) {
	if f.leader <= 1 {
		return nil, nil, nil // no session is known; kill(2) gives 0, 1 and negative numbers another meaning
	}
	all, err := processes()
	if err != nil {
		return nil, nil, err
	}
	var alive []process
	certain := false
	for _, p := range all {
		if p.pid == f.leader && p.ticks != f.ticks {
			return nil, nil, nil // another process has this ID now, so the session has ended
		}
		if p.session != f.leader && p.pid != f.leader {
			continue
		}
		if !p.dead {
			alive = append(alive, p)
		}
		// A zombie also keeps the ID from being reused.
		certain = certain || p.pid == f.leader || f.known[p.pid] == p.ticks || hasMark(p.pid, f.mark)
	}
	if !certain && len(alive) > 0 {
		return nil, alive, nil
	}
	for _, p := range alive {
		f.known[p.pid] = p.ticks
	}
	// A descendant that has left the session is remembered, because nothing leads to it once its parent has been killed.
	outside := slices.DeleteFunc(f.seen, func(p process) bool { return p.isAmong(alive) || p.ended() })
	f.seen = slices.Concat(alive, outside)
	f.seen = append(f.seen, descendants(f.seen, all)...)
	return alive, nil, nil
}

// grouped returns the living processes of the control group.
func (f *family) grouped() ([]process, error) {
	// A process that ends after it was listed may have left a child. So only a list that is empty or does not change shows that
	// none is alive.
	const tries = 100
	var before []int
	for range tries {
		pids, err := f.group.visiblePIDs()
		if err != nil {
			return nil, fmt.Errorf("cannot list the processes in the service's cgroup: %w", err)
		}
		if slices.Equal(pids, before) {
			return nil, nil
		}
		listed, err := statAll(pids)
		if alive := slices.DeleteFunc(listed, func(p process) bool { return p.dead }); err != nil || len(alive) > 0 {
			return alive, err
		}
		before = pids
	}
	return nil, errors.New("cannot list the processes in the service's cgroup, because they keep changing")
}

// kill sends SIGKILL repeatedly until no member is alive. It gives up killLimit after its first signal, and not after its beginning,
// because a single scan can take longer than that. If not all members can be listed, it kills the others and goes on trying for that long.
func (f *family) kill() error {
	var end time.Time
	var first []process // those that were sent the first signal
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		late := !end.IsZero() && time.Now().After(end)
		members, _, err := f.look()
		if err == nil && len(members) == 0 {
			return nil
		}
		strays := slices.DeleteFunc(withDescendants(slices.Concat(members, f.seen)), func(p process) bool { return p.isAmong(members) })
		f.strays = append(f.strays, strays...)
		f.group.kill()
		f.signal(slices.Concat(members, strays), unix.SIGKILL)
		if late {
			return cmp.Or(err, stillThere(first))
		}
		if end.IsZero() {
			end = time.Now().Add(killLimit)
			first = members
		}
		wait.Pause(context.Background(), pause)
	}
}

// stillThere returns the error for a kill that has not ended all members. signalled were sent SIGKILL at least killLimit ago.
func stillThere(signalled []process) error {
	for _, p := range signalled {
		if !p.ended() {
			return fmt.Errorf("process %d is still running %v after SIGKILL", p.pid, quote.Duration(killLimit))
		}
	}
	return fmt.Errorf("new processes still appear %v after the first SIGKILL", quote.Duration(killLimit))
}

// descendants returns those of all processes that descend from the given ones, and are not among them.
func descendants(of, all []process) (found []process) {
	is := map[int]bool{}
	for _, p := range of {
		is[p.pid] = true
	}
	for before := -1; len(found) > before; {
		before = len(found)
		for _, p := range all {
			if is[p.parent] && !is[p.pid] && !p.dead {
				found, is[p.pid] = append(found, p), true
			}
		}
	}
	return found
}

// signal signals the leader's process group as a whole, so that no process can escape by forking, and all
// other members individually.
func (f *family) signal(members []process, sig unix.Signal) {
	whole := false
	for _, p := range members {
		switch {
		case p.group != f.leader || f.leader <= 1:
			signalOne(p, sig)
		case !whole:
			whole = true
			_ = unix.Kill(-f.leader, sig) // the caller checks the effect
		}
	}
}

// signalOne signals the process, but not another one that has got the same ID. The caller checks the effect.
//
// Package os holds on to the process by a pidfd. Where it gets none, as before Linux 5.4, it uses kill(2): then the ID would have
// to be given away in the instant after the start times were compared.
func signalOne(p process, sig unix.Signal) {
	found, err := os.FindProcess(p.pid)
	if err != nil {
		return
	}
	defer found.Release() //nolint:errcheck // it cannot fail on Linux
	if now, err := stat(p.pid); err == nil && now.ticks == p.ticks {
		_ = found.Signal(sig)
	}
}

func (p process) isAmong(all []process) bool {
	return slices.ContainsFunc(all, func(o process) bool { return o.pid == p.pid })
}

// ended reports whether the process is shown to have ended. It is false if /proc cannot be read.
func (p process) ended() bool {
	now, err := stat(p.pid)
	return exited(err) || err == nil && (now.dead || now.ticks != p.ticks)
}

// exited reports whether an error from reading in /proc/PID means that there is no such process. No other error does.
func exited(err error) bool { return errors.Is(err, os.ErrNotExist) || errors.Is(err, unix.ESRCH) }

// processes returns all processes in /proc.
func processes() ([]process, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			pids = append(pids, pid)
		}
	}
	return statAll(pids)
}

// statAll returns those of the processes that still exist.
func statAll(pids []int) ([]process, error) {
	var all []process
	for _, pid := range pids {
		p, err := stat(pid)
		if exited(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

func stat(pid int) (process, error) {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return process{}, err
	}
	return parseStat(string(b))
}

// parseStat parses a line as described in proc_pid_stat(5). The second field is the program's name in
// parentheses, which may contain any character.
func parseStat(s string) (process, error) {
	open, end := strings.IndexByte(s, '('), strings.LastIndexByte(s, ')')
	if open < 0 || end < open {
		return process{}, fmt.Errorf("cannot parse the line %.80q from /proc/PID/stat: it has no process name", s)
	}
	f := strings.Fields(s[end+1:])
	const state, parent, group, session, threads, start = 0, 1, 2, 3, 17, 19 // fields 3 to 6, 20 and 22
	if len(f) <= start {
		return process{}, fmt.Errorf("cannot parse the line %.80q from /proc/PID/stat: it has too few fields", s)
	}
	pid, err0 := strconv.Atoi(strings.TrimSpace(s[:open]))
	g, err1 := strconv.Atoi(f[group])
	ses, err2 := strconv.Atoi(f[session])
	ticks, err3 := strconv.ParseUint(f[start], 10, 64)
	up, err4 := strconv.Atoi(f[parent])
	if err := errors.Join(err0, err1, err2, err3, err4); err != nil {
		return process{}, fmt.Errorf("cannot parse a line from /proc/PID/stat: %w", err)
	}
	// The state is that of the first thread. It may have ended while others go on, or hang in a write.
	dead := (f[state] == "Z" || f[state] == "X") && (f[threads] == "0" || f[threads] == "1")
	return process{pid: pid, parent: up, group: g, session: ses, ticks: ticks, dead: dead}, nil
}

// hasMark reports whether the process has the mark in its initial environment.
func hasMark(pid int, mark string) bool {
	env, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if err != nil || mark == "" {
		return false
	}
	want := []byte(markName + "=" + mark)
	return containsBytes(bytes.Split(env, []byte{0}), want)
}
