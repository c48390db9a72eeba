package explore

import "fmt"

// turn is a turn that a story can take: something goes wrong, or right again.
type turn struct {
	kind turnKind
	a, b int // members; with arrive a is the number of the message that was held up
}

type turnKind uint8

// The turns. Those from heal on end a fault, and do not count as one.
const (
	part    turnKind = iota // a and b are cut off from each other
	unplug                  // a is cut off from both others
	freeze                  // the daemon of a stands still; its kernel and its service do not
	kill                    // the daemon of a dies; its kernel and its service go on
	crash                   // a loses power
	stop                    // somebody stops the daemon of a in order
	wipe                    // the witness loses its data
	restore                 // the witness is restored from a backup, made when the story began
	blind                   // the clients' network fails between the nodes: no adverts and no ARP, but the mesh has another one
	delay                   // the message that is to arrive next is held up, maybe for ever
	heal                    // a and b are connected again
	see                     // the clients' network works again
	thaw                    // the daemon of a goes on
	start                   // a is started
	arrive                  // a message that was held up arrives
)

// String returns the kind in a word, as the flag -only wants it.
func (k turnKind) String() string {
	return [...]string{"part", "unplug", "freeze", "kill", "crash", "stop", "wipe", "restore", "blind", "delay", "heal", "see", "thaw", "start", "arrive"}[k]
}

// faults returns how many faults the turn adds to a story.
func (t turn) faults() int {
	if t.kind >= heal {
		return 0
	}
	return 1
}

// String returns the turn in words.
func (t turn) String() string {
	a, b := memberName(t.a), memberName(t.b)
	switch t.kind {
	case part:
		return fmt.Sprintf("%s and %s are cut off from each other", a, b)
	case unplug:
		return a + " is cut off from all others"
	case freeze:
		return a + ": the daemon is frozen"
	case kill:
		return a + ": the daemon is killed"
	case crash:
		return a + " loses power"
	case stop:
		return a + " is stopped in order"
	case wipe:
		return "the witness loses its data"
	case restore:
		return "the witness is restored from a backup"
	case blind:
		return "the clients' network fails between the nodes"
	case see:
		return "the clients' network works again"
	case delay:
		return fmt.Sprintf("a message from %s to %s does not arrive yet", a, b)
	case heal:
		return fmt.Sprintf("%s and %s are connected again", a, b)
	case thaw:
		return a + ": the daemon goes on"
	case start:
		return a + " is started"
	case arrive:
		return "a message that was held up arrives"
	}
	return "?"
}
