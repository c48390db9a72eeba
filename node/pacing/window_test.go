package pacing

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

const renew = 800 * time.Millisecond

// crowd is a test fixture: a Window with many claims, which are named by their numbers.
type crowd struct {
	Window
	now   time.Time
	slots []*Slot
}

func newCrowd() *crowd { return &crowd{now: time.Unix(1, 0)} }

// add asks for slots for count new claims, and returns those that may move at once.
func (c *crowd) add(count int, m Move) (admitted []string) {
	for range count {
		name := strconv.Itoa(len(c.slots))
		p := new(Slot)
		c.slots = append(c.slots, p)
		if c.Enter(c.now, name, p, m) {
			admitted = append(admitted, name)
		}
	}
	return admitted
}

// finish completes the named moves after one second, as with a distant witness, and returns the claims that are admitted next.
func (c *crowd) finish(names []string, lag time.Duration) []string {
	c.now = c.now.Add(time.Second)
	for _, name := range names {
		i, _ := strconv.Atoi(name)
		c.Leave(c.now, c.slots[i])
	}
	c.Late(c.now, lag, renew)
	return c.Advance(c.now, renew)
}

func TestOnlyALateLoopShrinksTheWindow(t *testing.T) {
	c := newCrowd()
	batch := c.add(2000, Take)
	sizes := []int{len(batch)}
	for _, lag := range []time.Duration{renew, renew, renew / 3, 0, 0, 0, 0, 0, 0, renew} {
		batch = c.finish(batch, lag)
		sizes = append(sizes, len(batch))
	}
	if want := []int{16, 8, 8, 8, 16, 32, 64, 128, 256, 256, 128}; !slices.Equal(sizes, want) {
		t.Errorf("batches of %v, want %v", sizes, want)
	}
}

func TestWhoWaitsForWhom(t *testing.T) {
	c := newCrowd()
	failbacks := c.add(100, Failback)
	takes := c.add(100, Take)
	releases := c.add(Smallest, Release)
	if len(takes) != First || len(releases) != Smallest {
		t.Errorf("%d takes and %d releases begin beside the other moves", len(takes), len(releases))
	}
	if next := c.finish(slices.Concat(failbacks, releases), 0); len(next) > 0 {
		t.Errorf("%v move while vacant claims wait", next)
	}
	c.now = c.now.Add(SlotTimeout)
	if next := c.Advance(c.now, renew); len(next) == 0 || next[0] != strconv.Itoa(100+First) {
		t.Errorf("%v follow the takes that have not arrived", next)
	}
}

// During a failback a claim is offline until its whole batch has moved. So the batches must stay small even if the window grows.
func TestFailbacksUseAtMost64Slots(t *testing.T) {
	c := newCrowd()
	batch := c.add(2000, Failback)
	sizes := []int{len(batch)}
	for range 5 {
		batch = c.finish(batch, 0)
		sizes = append(sizes, len(batch))
	}
	if want := []int{8, 16, 32, 64, 64, 64}; !slices.Equal(sizes, want) {
		t.Errorf("batches of %v, want %v", sizes, want)
	}
}
