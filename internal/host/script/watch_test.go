package script

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func writeProgram(t *testing.T, path, text string, mode os.FileMode) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestWatchNamesTheFlaw(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string { return writeProgram(t, filepath.Join(dir, name), text, 0o755) }
	bare := file("bare", "true\n")
	module := strings.TrimSuffix(file("main.js", ""), ".js")
	for name, c := range map[string]struct {
		target    Target
		why       string
		mountable bool
	}{
		"a sound script":            {target: Target{Program: file("sound", "#!/usr/bin/env sh\n")}},
		"options for env":           {target: Target{Program: file("options", "#!/usr/bin/env -S A=1 sh\n")}},
		"no #! for a shell":         {target: Target{Program: bare, ByShell: true}},
		"a shell's command":         {target: TargetOf([]string{"/bin/sh", "-c", "/gone"}, "")},
		"another program's path":    {target: TargetOf([]string{"/bin/rm", "/gone"}, "")},
		"a module without its .js":  {target: TargetOf([]string{file("node", "#!/bin/sh\n"), module}, "")},
		"no #! for the kernel":      {Target{Program: bare}, "does not begin with #!", false},
		"gone from a disk":          {Target{Program: dir + "/gone"}, "does not exist", true},
		"gone from the system":      {Target{Program: "/usr/sbin/solovip-gone"}, "does not exist", false},
		"gone from PATH":            {TargetOf([]string{"PASSWORD=hunter2", "run"}, ""), "does not exist", false},
		"not executable":            {Target{Program: writeProgram(t, dir+"/plain", "", 0o644)}, "not executable", false},
		"an interpreter's script":   {TargetOf([]string{"/bin/sh", dir + "/hunter2"}, ""), "first argument does not exist", true},
		"an interpreter on a disk":  {Target{Program: file("venv", "#!/srv/gone/python\n")}, "/srv/gone/python", true},
		"an interpreter behind env": {Target{Program: file("env", "#!/usr/bin/env solovip-gone\n")}, "solovip-gone", false},
		"no such user":              {Target{Program: "/bin/true", User: "solovip-gone"}, "the user solovip-gone does not exist", false},
		"no such group":             {Target{Program: "/bin/true", User: "root:gone-xq"}, "the group gone-xq does not exist", false},
	} {
		var w Watch
		w.Look(NewRound(), c.target)
		got := w.Flaw()
		rightReason := strings.Contains(got.Why, c.why) && (got.Why == "") == (c.why == "")
		if !rightReason || got.Mountable != c.mountable || strings.Contains(got.Why, "hunter2") {
			t.Errorf("%s: got %+v, want %q, mountable: %t", name, got, c.why, c.mountable)
		}
	}
}

func TestALinkInPathMayLeadToADisk(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if err := os.Symlink("/srv/gone/app", dir+"/app"); err != nil {
		t.Fatal(err)
	}
	if !mountable("app") || !behindDanglingLink(dir+"/app/bin/run") || behindDanglingLink(dir+"/other") {
		t.Error("only a link whose target is missing may lead to a disk that is mounted later")
	}
}

func TestWatchSitsOutAPackageUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := Target{Program: filepath.Join(t.TempDir(), "start")}
		var w Watch
		lookAfter := func(d time.Duration) bool {
			<-time.After(d)
			w.Look(NewRound(), target)
			return w.Flaw().Why != ""
		}
		for _, absence := range []time.Duration{Patience - time.Second, Patience - time.Second, Patience} {
			writeProgram(t, target.Program, "#!/bin/sh\n", 0o755)
			if lookAfter(time.Second) || !w.Works() {
				t.Fatalf("the program is there, but has the flaw %+v", w.Flaw())
			}
			if err := os.Remove(target.Program); err != nil {
				t.Fatal(err)
			}
			if lookAfter(time.Second) || !w.Suspicious() {
				t.Fatal("an absence counts at once, or is not followed up")
			}
			if counts := lookAfter(absence); counts != (absence == Patience) {
				t.Errorf("an absence of %v counts: %t", absence, counts)
			}
		}
	})
}

func TestWatchNoticesThatTheInterpreterOfAnUnchangedScriptIsGone(t *testing.T) {
	dir := t.TempDir()
	interpreter := writeProgram(t, dir+"/python", "#!/bin/sh\n", 0o755)
	target := Target{Program: writeProgram(t, dir+"/start", "#!"+interpreter+"\n", 0o755)}
	var w Watch
	w.Look(NewRound(), target)
	worked := w.Works()
	if err := os.Remove(interpreter); err != nil {
		t.Fatal(err)
	}
	w.Look(NewRound(), target)
	if !worked || w.Works() {
		t.Errorf("the script works with its interpreter: %t, and without it: %t", worked, w.Works())
	}
}
