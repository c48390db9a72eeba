package control

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/solovip/solovip/status"
)

const (
	// lookEvery is how often a watch checks for a change, and so the longest delay of one.
	lookEvery = 100 * time.Millisecond
	// tellEvery is how often a watch sends a line without a change, so that ages and remaining times are updated
	// and a dead daemon is noticed.
	tellEvery = time.Second
)

// watch sends a line for each change, until the client or the daemon ends the connection.
func watch[S any](w http.ResponseWriter, r *http.Request, a *asker[S], essenceOf func(S) essence) {
	snap, err := a.ask(r.Context())
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	// The request has been read, and the client sends nothing more.
	if err := http.NewResponseController(w).SetReadDeadline(time.Time{}); err != nil {
		refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.WriteHeader(http.StatusOK)
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	var told essence
	var toldAt time.Time
	for {
		if is := essenceOf(snap); !is.equal(told) || time.Since(toldAt) >= tellEvery {
			if write(w, append(encode(snap), '\n')) != nil {
				return // the client is gone or does not read
			}
			told, toldAt = is, time.Now()
		}
		select {
		case <-r.Context().Done():
			return
		case <-ticker.C:
		}
		if snap, err = a.ask(r.Context()); err != nil {
			return // the client notices the end of the stream and reports it
		}
	}
}

// essence is the part of a snapshot whose changes are sent at once: everything except ages, remaining times, and
// sentences that contain them.
type essence []byte

func (e essence) equal(other essence) bool { return bytes.Equal(e, other) }

func essenceOf(s status.Snapshot) essence {
	s.UptimeMS = 0
	if s.Witness != nil {
		w := *s.Witness
		w.AnsweredMS, w.Requests = 0, nil
		s.Witness = &w
	}
	s.Peers = append([]status.Peer{}, s.Peers...)
	for i := range s.Peers {
		p := &s.Peers[i]
		p.AgeMS, p.DirectMS, p.BeatMS = 0, 0, 0
	}
	s.BFD = ageless(s.BFD)
	s.Claims = append([]status.Claim{}, s.Claims...)
	for i := range s.Claims {
		c := &s.Claims[i]
		c.SinceMS, c.HolderMS, c.RemainingMS, c.HolderBy, c.Why, c.Permission = 0, 0, 0, "", "", ""
		c.WitnessLost, c.PeersLost, c.Needs, c.Evidence = "", "", "", nil
		c.Next, c.IfLost = nil, nil
		if c.Fenced != nil {
			f := *c.Fenced
			f.SinceMS, f.RemainingMS = 0, 0
			c.Fenced = &f
		}
		c.Instances = append([]status.Instance{}, c.Instances...)
		for j := range c.Instances {
			c.Instances[j].SinceMS, c.Instances[j].Adverts = 0, status.Adverts{}
		}
	}
	return encode(s)
}

func essenceOfRoles(r status.Roles) essence {
	r.BFD = ageless(r.BFD)
	return encode(r)
}

// ageless returns a copy of the sessions without their ages.
func ageless(all []status.BFD) []status.BFD {
	all = slices.Clone(all)
	for i := range all {
		all[i].SinceMS = 0
	}
	return all
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("internal error: cannot encode the status as JSON: " + err.Error()) // our own types always encode
	}
	return b
}
