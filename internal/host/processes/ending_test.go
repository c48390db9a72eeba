package processes

import (
	"fmt"
	"os"
	"testing"
)

func TestEnding(t *testing.T) {
	const stat = "7 (a) b) %s 1 7 7 0 -1 %d 90 0 0 0 0 0 0 0 20 0 1 0 500 4096 2 99 1 2 3 0 0 %d 256 256 256 0 0 0 17 1"
	for name, c := range map[string]struct {
		stat   string
		ending bool
	}{
		"waits for a disk":       {fmt.Sprintf(stat, "D", 0x400000, 0), false},
		"stopped, with SIGTERM":  {fmt.Sprintf(stat, "T", 0x400000, 1<<14), false},
		"killed while it waits":  {fmt.Sprintf(stat, "D", 0x400000, 1<<8), true},
		"other threads are left": {fmt.Sprintf(stat, "Z", 0x400004, 0), true},
		"unreadable":             {"", false},
	} {
		if got := endingIn(c.stat); got != c.ending {
			t.Errorf("%s: ending is %v", name, got)
		}
	}
	if Ending(os.Getpid()) {
		t.Error("this process is said to be ending")
	}
}
