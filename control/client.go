package control

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

const (
	// connectWithin is how long a daemon may take to accept a connection. A stopped process never does.
	connectWithin = 2 * time.Second
	// silentWithin is how long a daemon may be silent. It is longer than the daemon waits for its own loop.
	silentWithin = answerWithin + 2*time.Second
	// maxSnapshotBytes limits the size of a snapshot: enough for about 100,000 real servers.
	maxSnapshotBytes = 64 << 20
)

// ErrUnreachable means that no daemon answers: none is running, this user may not ask it, or it hangs. The error
// that wraps ErrUnreachable says which, and what to do.
var ErrUnreachable = errors.New("the solovip daemon is not reachable")

// unreachable is an ErrUnreachable with its own text.
type unreachable struct {
	text   string
	err    error
	reload *status.Reload // of a node that takes no part yet
}

// Excused returns the last reload of a node if the error says that the node takes no part yet; else nil. See Excuse.
func Excused(err error) *status.Reload {
	if e, is := errors.AsType[*unreachable](err); is {
		return e.reload
	}
	return nil
}

func (e *unreachable) Error() string        { return e.text }
func (e *unreachable) Unwrap() error        { return e.err }
func (e *unreachable) Is(target error) bool { return target == ErrUnreachable }

// Client sends requests to one daemon. It is safe for concurrent use.
type Client struct {
	runDir string
	who    string         // what kind of daemon, for error messages
	absent *func() string // the remedy if it is not running; a pointer keeps Client comparable
	http   *http.Client
}

// Dial returns a client for the daemon that uses the run directory. Its error is meant for an operator and wraps
// ErrUnreachable.
func Dial(runDir string) (*Client, error) {
	c, err := find(runDir, "solovip", startRemedy)
	if errors.Is(err, fs.ErrNotExist) {
		switch _, witness := DialWitness(runDir); {
		case witness == nil:
			return nil, &unreachable{text: "this host runs a witness, not a node: 'solovip status' shows the state of the witness; run this command on a node", err: err}
		case !errors.Is(witness, fs.ErrNotExist):
			return nil, witness // it has died, or does not answer
		}
	}
	return c, err
}

// LVSDir returns the directory of the socket for a node's virtual servers, given the node's run directory. A
// separate worker listens there.
func LVSDir(runDir string) string { return filepath.Join(runDir, "lvs") }

// DialLVS returns a client for the virtual servers' worker of the node that uses the run directory. Its error is
// meant for an operator and wraps ErrUnreachable. It wraps fs.ErrNotExist, too, if the node has no virtual servers
// or is not running.
func DialLVS(runDir string) (*Client, error) {
	return find(LVSDir(runDir), "IPVS process of solovip", func() string {
		return "that process runs only on a node with a virtual_server in its configuration; " +
			"run 'solovip status' to check the node itself"
	})
}

func find(runDir, who string, absent func() string) (*Client, error) {
	c := &Client{runDir: runDir, who: who, absent: &absent}
	// One connection for each request: requests are rare, and so the client also finds a daemon that has replaced
	// the first one.
	c.http = &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return connect(ctx, SocketPath(runDir))
		},
		DisableKeepAlives: true,
	}}
	conn, err := connect(context.Background(), SocketPath(runDir))
	if err != nil {
		return nil, c.explain(err)
	}
	_ = conn.Close() // it was only a test whether a daemon listens
	return c, nil
}

// Snapshot returns the status of the daemon.
func (c *Client) Snapshot(ctx context.Context) (status.Snapshot, error) {
	return get[status.Snapshot](ctx, c, "/v1/snapshot")
}

// LVS returns the status of the virtual servers. The client must come from DialLVS.
func (c *Client) LVS(ctx context.Context) (lvs.Snapshot, error) {
	return get[lvs.Snapshot](ctx, c, "/v1/lvs")
}

// Outages returns why virtual servers serve nobody. The client must come from DialLVS.
func (c *Client) Outages(ctx context.Context) ([]lvs.Outage, error) {
	return get[[]lvs.Outage](ctx, c, "/v1/lvs/outages")
}

// get requests one snapshot.
func get[S any](ctx context.Context, c *Client, path string) (S, error) {
	var none S
	ctx, cancel := context.WithTimeout(ctx, silentWithin)
	defer cancel()
	body, err := c.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return none, err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, maxSnapshotBytes+1))
	if err != nil {
		return none, c.explain(err)
	}
	return decode[S](text)
}

// Watch calls fn with the daemon's status: at once, after each change, and every second. It returns fn's error, nil
// when ctx ends, or an ErrUnreachable when the daemon ends or stops answering.
func (c *Client) Watch(ctx context.Context, fn func(status.Snapshot) error) error {
	return follow(ctx, c, "/v1/snapshot", fn)
}

// WatchRoles is Watch for the roles of a node.
func (c *Client) WatchRoles(ctx context.Context, fn func(status.Roles) error) error {
	return follow(ctx, c, "/v1/roles", fn)
}

// follow does the work of Watch.
func follow[S any](ctx context.Context, c *Client, path string, fn func(S) error) error {
	within, cancel := context.WithCancel(ctx)
	defer cancel()
	silent := time.AfterFunc(silentWithin, cancel)
	defer silent.Stop()
	body, err := c.send(within, http.MethodGet, path+"?watch=1", nil)
	if err != nil {
		return ended(ctx, err)
	}
	defer body.Close()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxSnapshotBytes)
	for lines.Scan() {
		silent.Reset(silentWithin)
		snap, err := decode[S](lines.Bytes())
		if err != nil {
			return err
		}
		if err := fn(snap); err != nil {
			return err
		}
		silent.Reset(silentWithin) // fn may have taken long
	}
	err = lines.Err()
	if err == nil {
		err = io.EOF
	}
	return ended(ctx, c.explain(err))
}

// ended returns nil if the caller has ended the watch, else err.
func ended(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the end of ctx is no error
	}
	return err
}

// send sends a request, with a body unless body is nil. It returns the body of a successful answer.
func (c *Client) send(ctx context.Context, method, path string, body any) (io.ReadCloser, error) {
	var sent bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&sent).Encode(body); err != nil {
			return nil, fmt.Errorf("internal error: cannot build the request to the solovip daemon: %w", err)
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://solovip"+path, &sent)
	if err != nil {
		return nil, fmt.Errorf("internal error: cannot build the request to the solovip daemon: %w", err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.explain(err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	var said excuse
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxHeaderBytes))
	if err != nil || json.Unmarshal(text, &said) != nil || said.Error == "" {
		said.Error = resp.Status
	}
	if resp.StatusCode == http.StatusConflict || resp.StatusCode == http.StatusForbidden {
		return nil, errors.New(said.Error) // the reason for refusing the command
	}
	return nil, &unreachable{text: fmt.Sprintf("the solovip daemon at %s cannot "+
		"answer: %s", SocketPath(c.runDir), said.Error), reload: said.Reload}
}

// explain returns an error that tells the operator what to do.
func (c *Client) explain(err error) error {
	path := SocketPath(c.runDir)
	var text string
	switch {
	case errors.Is(err, fs.ErrNotExist):
		text = fmt.Sprintf("no %s is running with run directory %s (there is no socket %s): %s", c.who, c.runDir, path, (*c.absent)())
	case errors.Is(err, unix.ECONNREFUSED):
		text = fmt.Sprintf("no %s is running with run directory %s (socket %s was left behind by a process that has died): %s",
			c.who, c.runDir, path, (*c.absent)())
	case errors.Is(err, fs.ErrPermission):
		text = fmt.Sprintf("user %d may not use socket %s: run this command as root; "+
			"members of the group %s may read the status without root", os.Getuid(), path, readers)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, os.ErrDeadlineExceeded),
		errors.Is(err, unix.EAGAIN):
		text = fmt.Sprintf("the solovip daemon at %s does not answer: it is hung or suspended; "+
			"look at its log with 'journalctl -u %s'", path, c.unit())
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, unix.ECONNRESET):
		text = fmt.Sprintf("the solovip daemon at %s has exited or has stopped answering; "+
			"look at its log with 'journalctl -u %s'", path, c.unit())
	default:
		text = fmt.Sprintf("cannot query the solovip daemon at %s: %v", path, err)
	}
	return &unreachable{text: text, err: err}
}

// unit returns the systemd unit of the daemon.
func (c *Client) unit() string {
	if c.who == witnessDaemon {
		return "solovip-witness"
	}
	return "solovip"
}

// decode reads one snapshot. It ignores unknown fields, because the daemon may be newer than the client.
func decode[S any](text []byte) (S, error) {
	var snap S
	if len(text) > maxSnapshotBytes {
		return snap, fmt.Errorf("the status that the daemon sent exceeds the limit of %d bytes", maxSnapshotBytes)
	}
	if err := json.Unmarshal(text, &snap); err != nil {
		var none S
		return none, fmt.Errorf("cannot parse the status that the daemon sent: %w; "+
			"check that the daemon and this command are the same version", err)
	}
	return snap, nil
}
