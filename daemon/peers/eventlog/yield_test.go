package eventlog

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/status"
)

// passSecond advances the clock of package synctest.
func passSecond() { time.Sleep(time.Second) } //nolint:forbidigo // no real time passes

// timedMesh has one other member, and passes on when a message is sent to it.
type timedMesh chan time.Time

func (timedMesh) Members() []mesh.Member            { return []mesh.Member{{Name: "b", Alive: true}} }
func (timedMesh) Share(func() []byte, func([]byte)) {}

func (timedMesh) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func (m timedMesh) SendReliable(string, []byte) error {
	m <- time.Now()
	return nil
}

func TestALateDaemonSharesItsHistoryLater(t *testing.T) {
	for name, row := range map[string]struct {
		lateSeconds int
		stops       string
		want        time.Duration
	}{
		"on time":                  {want: roundEach},
		"late once":                {lateSeconds: 1, want: 2 * time.Second},
		"late all the time":        {lateSeconds: 30, want: 10 * time.Second},
		"late, and it stops":       {lateSeconds: 1, stops: "a", want: time.Second},
		"late, and its peer stops": {lateSeconds: 1, stops: "b", want: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := sharedAfter(t, row.lateSeconds, row.stops); got != row.want {
					t.Errorf("the next message was sent after %v, want %v", got, row.want)
				}
			})
		})
	}
}

// sharedAfter returns how long the member a sends nothing after a new entry, by the clock of package synctest.
func sharedAfter(t *testing.T, lateSeconds int, stops string) time.Duration {
	t.Helper()
	log := New("a", t.TempDir(), quiet())
	sent := make(timedMesh, 16)
	ctx, leave := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- log.RunMesh(ctx, sent) }()
	defer func() {
		leave()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	passSecond()
	log.tell(status.Released, "VI_1", "")
	synctest.Wait()
	for len(sent) > 0 {
		<-sent
	}
	begin := time.Now()
	if lateSeconds > 0 {
		log.Yield()
	}
	log.tell(status.Holds, "VI_1", "")
	for range lateSeconds {
		log.Yield()
		passSecond()
	}
	switch stops {
	case "a":
		log.tell(status.Stopping, "", "")
	case "b":
		peer := New("b", t.TempDir(), quiet())
		peer.tell(status.Stopping, "", "")
		log.receive(peer.digest())
	}
	return (<-sent).Sub(begin)
}
