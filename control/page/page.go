package page

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed" // the page
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

const (
	// lookEvery is how often an open page looks for changes.
	lookEvery = 400 * time.Millisecond
	// keepFor is how long the content of the page is used again. With lookEvery it is the longest delay of a change.
	keepFor = 300 * time.Millisecond
	// askWithin is how long the page waits for the daemon's loop.
	askWithin = time.Second
	// besideWithin is how long the page waits for the process of the virtual servers and for the disk. Without an answer it
	// does without.
	besideWithin = 300 * time.Millisecond
	// writeWithin is how long a client may take to read an event.
	writeWithin = 5 * time.Second
	// maxWatchers is how many pages are kept up to date at the same time. Further ones ask again every againAfter.
	maxWatchers = 8
	// againAfter is how long a browser waits before it asks again, after the stream has ended.
	againAfter = 3 * time.Second
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS string

//go:embed page.js
var pageJS string

// Source is the daemon that the page is about: a node or a witness. Its functions are safe for concurrent use, and give up
// when their context ends.
type Source struct {
	// Cluster is the name of the node's cluster; empty: it has none.
	Cluster string
	// Node returns the status of the node; nil: this is a witness.
	Node func(context.Context) (status.Snapshot, error)
	// Events returns what the daemon has recorded, oldest first; nil: nothing is recorded.
	Events func(context.Context) ([]status.Event, error)
	// LVS returns the virtual servers of the node. Its error wraps fs.ErrNotExist if there are none.
	LVS func(context.Context) (lvs.Snapshot, error)
	// Witness returns the status of the witness; nil: this is a node.
	Witness func(context.Context) (control.WitnessSnapshot, error)
}

// Serve adds the page, its events and the answers about holders to mux.
func Serve(mux *http.ServeMux, from Source, log *slog.Logger) {
	p := &pages{
		look:     template.Must(template.New("page").Parse(pageHTML)),
		watchers: make(chan struct{}, maxWatchers),
		policy: "default-src 'none'; style-src " + hash(pageCSS) + "; script-src " + hash(pageJS) +
			"; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
	}
	told := false
	p.content = control.Shared(func() (c content) {
		defer func() {
			// This is not the goroutine of a request, so a panic would end the daemon and all that it holds.
			err := recover()
			if err != nil {
				c = content{Title: "NO ANSWER", Main: "<h1>NO ANSWER</h1><p>This page could not be generated. " +
					"See solovip's log on this host for the reason, and run: solovip status</p>"}
			}
			if err != nil && !told {
				log.Error("the status page is broken by an error in solovip: please report it", "panic", err)
			}
			told = err != nil
		}()
		return p.render(from.view(time.Now()))
	}, keepFor)
	mux.HandleFunc("GET /{$}", p.whole)
	mux.HandleFunc("GET /events", p.events)
	mux.HandleFunc("GET "+control.HolderPath, control.Holder(from.Node, from.Witness))
}

// hash returns the source expression by which a Content-Security-Policy permits an inline script or style.
func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// pages serves the page.
type pages struct {
	look     *template.Template
	policy   string
	content  func(context.Context) (content, error)
	watchers chan struct{} // has an element for each open stream
}

// content is what changes on the page.
type content struct {
	Title string `json:"title"`
	Main  string `json:"main"` // HTML

	known bool // the daemon has answered
}

// render makes the content of the page.
func (p *pages) render(v view) content {
	var main bytes.Buffer
	if err := p.look.ExecuteTemplate(&main, "main", v); err != nil {
		panic("internal error: cannot render the status page: " + err.Error()) // the template takes every view
	}
	return content{Title: v.title(), Main: main.String(), known: v.Known}
}

// whole answers with the whole page.
func (p *pages) whole(w http.ResponseWriter, r *http.Request) {
	c, err := p.content(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	var body bytes.Buffer
	err = p.look.Execute(&body, map[string]any{
		"Title": c.Title, "Main": template.HTML(c.Main), "CSS": template.CSS(pageCSS), "JS": template.JS(pageJS), //nolint:gosec // made by this template, and our own
	})
	if err != nil {
		panic("internal error: cannot render the status page: " + err.Error()) // as above
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", p.policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	if !c.known {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = w.Write(body.Bytes()) // an error means that the client is gone
}

// events sends the content of the page, and sends it again whenever it has changed. At least the time on it changes every
// second, so the page notices when nothing comes any more.
func (p *pages) events(w http.ResponseWriter, r *http.Request) {
	stays := false
	select {
	case p.watchers <- struct{}{}:
		stays = true
		defer func() { <-p.watchers }()
	default: // one event, and the browser asks again
	}
	rc := http.NewResponseController(w)
	if err := rc.SetReadDeadline(time.Time{}); err != nil { // the request has been read, and the client sends nothing more
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for told := (content{}); ; {
		c, err := p.content(r.Context())
		if err != nil {
			return // the page says that nothing comes any more
		}
		if c != told {
			data, err := json.Marshal(c)
			if err != nil {
				panic("internal error: cannot encode the status page as JSON: " + err.Error()) // two strings always encode
			}
			if err := rc.SetWriteDeadline(time.Now().Add(writeWithin)); err != nil {
				return
			}
			_, err = fmt.Fprintf(w, "retry: %d\ndata: %s\n\n", againAfter.Milliseconds(), data)
			if err != nil || rc.Flush() != nil {
				return // the client is gone or does not read
			}
			told = c
		}
		if !stays {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-look.C:
		}
	}
}

// view asks the daemon and returns what to show.
func (from Source) view(now time.Time) view {
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	var beside sync.WaitGroup
	var events []status.Event
	if from.Events != nil {
		beside.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, besideWithin)
			defer cancel()
			events, _ = from.Events(ctx) // without them the lanes show only the present
		})
	}
	if from.Witness != nil {
		snap, err := from.Witness(ctx)
		if beside.Wait(); err != nil {
			return silent("solovip-witness", now)
		}
		return ofWitness(snap, events, now)
	}
	var balancer lvs.Snapshot
	var lvsErr error
	beside.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, besideWithin)
		defer cancel()
		balancer, lvsErr = from.LVS(ctx)
	})
	snap, err := from.Node(ctx)
	beside.Wait()
	if err != nil || snap.Node == "" { // it is stopping
		return silent("solovip", now)
	}
	v := ofNode(snap, from.Cluster, now)
	v.History = historyOf(tracksOf(snap, events, now), now)
	v.Events = latestEvents(events, now)
	v.Groups = append(v.Groups, servers(balancer, lvsErr)...)
	return v
}
