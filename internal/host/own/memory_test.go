package own

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// TestReleaseMemory: an idle daemon does not keep the memory that its start needed.
func TestReleaseMemory(t *testing.T) {
	heap := make([]byte, 128<<20) // Go keeps up to 4 MiB of it
	for i := range heap {
		heap[i] = 1
	}
	before := resident(t)
	if err := releaseMemory(); err != nil {
		t.Fatal(err)
	}
	if after := resident(t); after.file >= before.file || before.anonymous-after.anonymous < 120<<10 {
		t.Errorf("%+v KiB before, and %+v after", before, after)
	}
}

// TestNoHugePages: the kernel must not fill the gaps of the heap again.
func TestNoHugePages(t *testing.T) {
	heap := make([]byte, 1<<20)
	if err := releaseMemory(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	var from, to uintptr
	flags, at := "", reflect.ValueOf(heap).Pointer()
	for line := range strings.Lines(string(text)) {
		if _, err := fmt.Sscanf(line, "%x-%x", new(uintptr), new(uintptr)); err == nil {
			_, _ = fmt.Sscanf(line, "%x-%x", &from, &to)
		} else if strings.HasPrefix(line, "VmFlags:") && from <= at && at < to {
			flags = line
		}
	}
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage"); err == nil && !strings.Contains(flags, " nh") { // see proc_pid_smaps(5)
		t.Errorf("the heap may get huge pages: %s", flags)
	}
}

type memory struct{ file, anonymous int } // KiB

func resident(t *testing.T) (m memory) {
	t.Helper()
	text, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text) {
		f := bytes.Fields(line)
		switch string(f[0]) {
		case "RssFile:":
			m.file, err = strconv.Atoi(string(f[1]))
		case "RssAnon:":
			m.anonymous, err = strconv.Atoi(string(f[1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return m
}
