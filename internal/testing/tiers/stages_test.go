package main

import (
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// meetingTests meet at named pipes, because opening one end of a pipe waits until the other end is open. The first computation meets
// the story, and then the second computation. So neither computation can end unless both run at the same time.
const meetingTests = `package a_test
import ("os"; "testing"; "small/load")
func ran(word string) { was, _ := os.ReadFile("../ran"); os.WriteFile("../ran", append(was, word+" "...), 0o644) }
func meet(t *testing.T, pipe string, end int) { if _, err := os.OpenFile("../"+pipe, end, 0); err != nil { t.Fatal(err) } }
func TestFirst(t *testing.T) { load.Take(t, load.Computation); meet(t, "story", os.O_RDONLY); meet(t, "second", os.O_RDONLY) }
func TestSecond(t *testing.T) { load.Take(t, load.Computation); ran("second"); meet(t, "second", os.O_WRONLY) }
func TestStory(t *testing.T) { load.Take(t, load.Cluster); meet(t, "story", os.O_WRONLY); ran("story") }
`

func TestComputationsGetEveryCoreOnceTheDaemonsHaveEnded(t *testing.T) {
	t.Setenv("GOMAXPROCS", "2")
	before := runtime.GOMAXPROCS(2)
	defer runtime.GOMAXPROCS(before)
	smallModule(t, withPackageLoad(t, meetingTests))
	for _, pipe := range []string{"story", "second"} {
		if err := syscall.Mkfifo(pipe, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	passed, err := run(t.Context(), "", []string{"all", "-timeout=2m"}, &out)
	allRan := strings.HasSuffix(out.String(), "3 passed, 0 failed, 0 skipped\n")
	if err != nil || !passed || !allRan {
		t.Fatalf("passed %t: %v\n%s", passed, err, out.String())
	}
	if ran, err := os.ReadFile("ran"); string(ran) != "story second " {
		t.Errorf("the tests ran in the order %q: %v", ran, err)
	}
}
