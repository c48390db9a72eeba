package mail

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
)

// most is how many alerts can wait. An alert for several recipients counts once for each.
const most = 1000

// oldest is how long sending an alert is tried. RFC 5321 section 4.5.4.1 recommends the same for mail servers.
const oldest = 5 * 24 * time.Hour

// After a failure the relay is tried again after firstPause. The pause doubles each time, up to lastPause.
const (
	firstPause = 2 * time.Second
	lastPause  = 2 * time.Minute
)

// LastWords is how long an ending daemon waits for its last alerts to be sent, see [Outbox.Close].
const LastWords = 500 * time.Millisecond

// letter is an alert for one recipient, so that a refused address does not affect the other recipients.
type letter struct {
	At      time.Time `json:"at"`
	To      string    `json:"to"`
	Subject string    `json:"subject"`
	Body    string    `json:"body"`
}

// Outbox has the alerts that wait for the relay. Its methods are safe for concurrent use and, except for Close,
// never block.
type Outbox struct {
	file string
	log  *slog.Logger

	mu      sync.Mutex // guards the fields below
	relay   config.Mail
	waiting []*letter
	lost    int // alerts dropped since the last log message about that

	changed chan struct{} // has a value when waiting has changed and is not saved yet
	more    chan struct{} // has a value when there is something to send
	another chan struct{} // has a value when the relay may be a new one: send without a pause
	cancel  context.CancelFunc
	work    sync.WaitGroup
}

// Open returns an outbox with the alerts that the previous run left in the file. Nothing is sent before Use.
func Open(file string, log *slog.Logger) *Outbox {
	ctx, cancel := context.WithCancel(context.Background())
	o := &Outbox{
		file: file, log: log, cancel: cancel,
		changed: make(chan struct{}, 1), more: make(chan struct{}, 1), another: make(chan struct{}, 1),
	}
	read := make(chan struct{})
	o.work.Go(func() {
		defer close(read)
		o.restore()
	})
	o.work.Go(func() {
		<-read // else the previous run's alerts would be overwritten
		o.saveAll(ctx)
	})
	o.work.Go(func() {
		select { // the previous run's alerts go first
		case <-read:
		case <-time.After(LastWords):
		}
		o.sendAll(ctx)
	})
	return o
}

// Use switches to another relay and its recipients.
func (o *Outbox) Use(relay config.Mail) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.relay = relay
	wait.Wake(o.another)
}

// Send queues an alert for all configured recipients. As in keepalived, the subject begins with the router_id in
// brackets. Without a relay or a recipient, Send does nothing.
func (o *Outbox) Send(subject, body string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.relay.Relay == "" {
		return
	}
	for _, to := range o.relay.To {
		o.waiting = append(o.waiting, &letter{At: time.Now(), To: to, Subject: "[" + o.relay.RouterID + "] " + subject, Body: body})
	}
	if more := len(o.waiting) - most; more > 0 {
		o.waiting = slices.Clone(o.waiting[more:])
		o.lost += more
	}
	wait.Wake(o.changed)
	wait.Wake(o.more)
}

// Close waits until all alerts are sent, but at most for the limit. The next start sends the rest.
func (o *Outbox) Close(limit time.Duration) {
	late := time.NewTimer(limit) // later reused for the time to write the file
	defer late.Stop()
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for waits := true; waits && o.left() > 0; {
		select {
		case <-look.C:
		case <-late.C:
			waits = false
		}
	}
	o.cancel()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		o.work.Wait()
	}()
	late.Reset(LastWords)
	select {
	case <-ended:
	case <-late.C: // the disk does not answer
	}
}

func (o *Outbox) left() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.waiting)
}

// restore reads the alerts that the previous run left.
func (o *Outbox) restore() {
	text, err := durable.ReadFile(o.file)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var left []*letter
	if err == nil {
		if err = format.Decode(text, &left); err != nil && !format.Refused(err) {
			_, aside := durable.SetAside(o.file)
			err = errors.Join(err, aside)
		}
	}
	if err != nil {
		o.log.Warn("mail alerts of the previous run are lost: their file cannot be read", "file", o.file, "err", err)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting = append(left, o.waiting...)
	wait.Wake(o.more)
}

// saveAll writes the file after each change, until ctx ends and everything is saved.
func (o *Outbox) saveAll(ctx context.Context) {
	failed := false
	for on := true; on; {
		select {
		case <-o.changed:
		case <-ctx.Done():
			select {
			case <-o.changed:
				on = false
			default:
				return
			}
		}
		o.mu.Lock()
		waiting := make([]letter, len(o.waiting))
		for i, l := range o.waiting {
			waiting[i] = *l
		}
		o.mu.Unlock()
		err := durable.ReplaceJSON(o.file, waiting, 0o600)
		if err != nil && !failed {
			o.log.Warn("the waiting mail alerts cannot be saved: a restart would lose them", "err", err)
		}
		failed = err != nil
	}
}
