package netns

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Said is what a node's daemon said about itself. It holds until the daemon says something else. Reports show it next
// to what was observed, but it does not affect the verdict.
type Said struct {
	Node       string        `json:"node"`
	At         time.Duration `json:"at_ns"`
	Instance   string        `json:"instance,omitempty"`     // empty: about all instances
	State      string        `json:"state"`                  // VRRP's: MASTER, BACKUP, FAULT, INIT; empty: now silent
	Permission string        `json:"permission,omitempty"`   // the kind of permission, in solovip's words
	Remaining  time.Duration `json:"remaining_ns,omitempty"` // time until the permission ends
}

// says records what a daemon said.
func (o *observer) says(s Said) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s.At = o.now()
	o.said = append(o.said, s)
}

// hearsay returns everything that daemons said, in order.
func (o *observer) hearsay() []Said {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.said
}

// retryHearing is the pause before a daemon is asked again after a failure.
const retryHearing = 50 * time.Millisecond

// hear records the status of the host's solovip until ctx is done.
func (o *observer) hear(ctx context.Context, h *host) {
	for ctx.Err() == nil {
		if o.hearOnce(ctx, h) {
			o.says(Said{Node: h.Name}) // the daemon has fallen silent
		}
		last(ctx, retryHearing)
	}
}

// hearOnce listens as long as the daemon lives, and reports whether it said anything.
func (o *observer) hearOnce(ctx context.Context, h *host) (said bool) {
	client := controlClient(h)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/v1/snapshot?watch=1", nil)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	if err != nil {
		return false // the daemon does not run, or is frozen
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	const longest = 1 << 20
	lines.Buffer(nil, longest)
	for lines.Scan() {
		var snapshot struct {
			Claims []struct {
				Permission  string `json:"permission"`
				RemainingMS int64  `json:"remaining_ms"`
				Instances   []struct {
					Name  string `json:"name"`
					State string `json:"state"`
				} `json:"instances"`
			} `json:"claims"`
		}
		if json.Unmarshal(lines.Bytes(), &snapshot) != nil {
			continue
		}
		for _, c := range snapshot.Claims {
			for _, i := range c.Instances {
				said = true
				o.says(Said{
					Node: h.Name, Instance: i.Name, State: i.State, Permission: c.Permission,
					Remaining: max(0, time.Duration(c.RemainingMS)*time.Millisecond),
				})
			}
		}
	}
	return said
}

// vrrpStates are the states that keepalived reports.
var vrrpStates = []string{"MASTER", "BACKUP", "FAULT", "STOP", "DELETED"} //nolint:gochecknoglobals // a table

// state reads a line from keepalived's FIFO, such as INSTANCE "VI_1" MASTER 150. It returns nothing for other lines,
// even if they are about an instance. For example, a master that hears an advert of a lower priority reports
// MASTER_RX_LOWER_PRI, and is still master.
func state(line string) (instance, state string) {
	words := strings.Fields(line)
	if len(words) < 3 || words[0] != "INSTANCE" || !slices.Contains(vrrpStates, words[2]) {
		return "", ""
	}
	return strings.Trim(words[1], `"`), words[2]
}
