package release

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestTheListIsRead(t *testing.T) {
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	if newest, err := Newest(); err != nil || newest != all[len(all)-1] || newest == all[0] {
		t.Errorf("the newest of %v is %v: %v", all, newest, err)
	}
}

func TestBadListsAreRefused(t *testing.T) {
	id := strings.Repeat("a", 40)
	for text, want := range map[string]string{
		"# nothing\n":  "names no release",
		"\n18dbe309 2": "RELEASES:2: want the full id",
		id:             "RELEASES:1: want the full id",
		id + " 2 0.1.0 2026-01-01\n" + id + " 1 0.2.0 2026-01-02\n":  "RELEASES:2: the format version goes back",
		id + " 2 0.10.0 2026-01-01\n" + id + " 2 0.9.0 2026-01-02\n": "RELEASES:2: the number has to be above",
	} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("# comment\n" + strings.Repeat("a", 40) + " 1 0.1.0 2026-01-01\n")
	f.Fuzz(func(t *testing.T, text string) {
		all, err := parse(text)
		if err == nil && (len(all) == 0 || !slices.IsSortedFunc(all, func(a, b Release) int { return a.Format - b.Format })) {
			t.Errorf("accepted as %v", all)
		}
	})
}

func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// repository enters a new repository with an empty cache. The first of its two commits is the release, and is built
// by the recipe.
func repository(t *testing.T, recipe string) Release {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs the program git")
	}
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("RECIPE", recipe)
	return Release{Format: 1, Commit: shell(t, `git init -q -b main; git config user.name test; git config user.email test@example.com
		printf 'build:\n\t%s\n' "$RECIPE" >Makefile; git add .; git commit -qm first; git rev-parse HEAD
		git rm -q Makefile; touch RELEASES; git add .; git commit -qm second`)}
}

func TestManyAskAndOneBuilds(t *testing.T) {
	builds := filepath.Join(t.TempDir(), "builds")
	r := repository(t, "echo built >>"+builds+"; mkdir bin; echo $(VERSION) >bin/solovip")
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			path, err := r.Binary(t.Context())
			if got, _ := os.ReadFile(path); err != nil || string(got) != r.Commit[:8]+"\n" {
				t.Errorf("the program is %q: %v", got, err)
			}
		})
	}
	all.Wait()
	if got := shell(t, "cat "+builds); got != "built" {
		t.Errorf("want one build, got %q", got)
	}
}

func TestAFailedBuildIsNotKept(t *testing.T) {
	r := repository(t, "mkdir bin; touch bin/solovip; echo out of $$((1+1)) disks; false")
	for range 2 {
		if _, err := r.Binary(t.Context()); err == nil || !strings.Contains(err.Error(), "out of 2 disks") {
			t.Errorf("got %v, want what the build said", err)
		}
	}
}

func TestAShallowCloneIsToldTheRemedy(t *testing.T) {
	r := repository(t, "true")
	shell(t, `git clone -q --depth 1 "file://$PWD" shallow`)
	t.Chdir("shallow")
	const remedy = "git fetch --unshallow"
	if _, err := r.Source(t.Context()); !errors.Is(err, ErrNoHistory) || !strings.Contains(err.Error(), remedy) {
		t.Fatalf("got %v, want the remedy", err)
	}
	shell(t, remedy)
	source, err := r.Source(t.Context())
	if err != nil || shell(t, "ls "+source) != "Makefile" {
		t.Errorf("after the remedy the source is in %q: %v", source, err)
	}
}

func TestWaitingEndsWithTheContext(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	held, err := lock(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := lock(ctx, path); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
