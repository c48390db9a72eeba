package ipvs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	moby "github.com/moby/ipvs"
	"github.com/sirupsen/logrus"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/lvs"
)

const (
	// answerLimit is the timeout of a request by moby/ipvs, including all its answers.
	answerLimit = 5 * time.Second
	// loadLimit is the timeout for loading the kernel module.
	loadLimit = 10 * time.Second
)

// ErrNotLoaded means that the kernel does not support IPVS: the module ip_vs does not exist
// or cannot be loaded from here.
var ErrNotLoaded = errors.New("the kernel has no IPVS: load the module ip_vs (modprobe ip_vs)")

// Conn is a connection to IPVS in one network namespace. It is not safe for concurrent use.
type Conn struct {
	namespace int
	family    int // number of the generic netlink family of IPVS
	// Both are nil after a request without an answer. The next request opens them again.
	handle *moby.Handle
	own    *socket

	// listed is reused for each service, so that the table has no spare capacity. It is a pointer to keep Conn comparable.
	listed *[]lvs.Destination
}

// Config contains the options of Open.
type Config struct {
	// Namespace is a file descriptor of the network namespace; 0: that of the thread. Any
	// other namespace requires CAP_SYS_ADMIN.
	Namespace int
}

// Open connects to IPVS. If the kernel module is not loaded, it loads it. If that fails, the error is
// [ErrNotLoaded]; a later attempt may succeed.
func Open(ctx context.Context, cfg Config) (*Conn, error) {
	family, err := findFamily(ctx)
	if err != nil {
		return nil, err
	}
	if err := prepare(ctx); err != nil {
		return nil, err
	}
	c := &Conn{namespace: cfg.Namespace, family: family, listed: new([]lvs.Destination)}
	_, err = c.timeouts()
	if errors.Is(err, syscall.ENOENT) {
		err = fmt.Errorf("the module ip_vs was reloaded while solovip was running: restart solovip: %w", err)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// findFamily returns the number of the netlink family of IPVS. The query makes the kernel load the module if
// it can. Otherwise findFamily runs modprobe.
func findFamily(ctx context.Context) (int, error) {
	family, err := askFamily()
	if errors.Is(err, syscall.ENOENT) {
		ctx, cancel := context.WithTimeout(ctx, loadLimit)
		defer cancel()
		modprobe := exec.CommandContext(ctx, "modprobe", "ip_vs")
		modprobe.WaitDelay = time.Second // an install command of modprobe.d may keep the output open after the timeout
		out, failed := modprobe.CombinedOutput()
		if failed != nil && ctx.Err() != nil {
			failed = fmt.Errorf("modprobe did not finish within %v: %w", quote.Duration(loadLimit), ctx.Err())
		}
		if family, err = askFamily(); err != nil && failed != nil {
			return 0, fmt.Errorf("%w: %s", ErrNotLoaded, strings.TrimSuffix(failed.Error()+": "+strings.TrimSpace(string(out)), ": "))
		}
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotLoaded, err)
	}
	return family, nil
}

// askFamily asks the kernel for that number. netlink.GenlFamilyGet would send two bytes of this program's memory with the question.
func askFamily() (int, error) {
	m := nl.NewNetlinkRequest(nl.GENL_ID_CTRL, 0)
	m.AddRawData([]byte{nl.GENL_CTRL_CMD_GETFAMILY, nl.GENL_CTRL_VERSION, 0, 0})
	m.AddRawData(nl.NewRtAttr(nl.GENL_CTRL_ATTR_FAMILY_NAME, nl.ZeroTerminated("IPVS")).Serialize())
	answers, err := m.Execute(unix.NETLINK_GENERIC, 0)
	if err != nil {
		return 0, err
	}
	if len(answers) != 1 || len(answers[0]) < nl.SizeofGenlmsg {
		return 0, errGarbled
	}
	family, err := parse(answers[0][nl.SizeofGenlmsg:])
	return int(family.number(nl.GENL_CTRL_ATTR_FAMILY_ID)), err
}

// prepared returns a channel that is closed when moby/ipvs has been initialised. On its first use in a
// process, moby/ipvs runs modprobe without a timeout, permanently remembers a failure, and writes to a logger
// of its own. So it is only used after IPVS was found, in a separate goroutine and with its log discarded.
var prepared = sync.OnceValue(func() <-chan struct{} { //nolint:gochecknoglobals // once per process, as in moby/ipvs
	done := make(chan struct{})
	go func() {
		defer close(done)
		logger := logrus.StandardLogger()
		defer logger.SetOutput(logger.Out)
		logger.SetOutput(io.Discard)
		if h, err := moby.New(""); err == nil { // an error occurs again when a handle is needed
			h.Close()
		}
	}()
	return done
})

// prepare waits until moby/ipvs has been initialised.
func prepare(ctx context.Context) error {
	ctx, cancel := wait.Limit{Name: "the time limit for loading the module ip_vs", Time: loadLimit}.Within(ctx)
	defer cancel()
	select {
	case <-prepared():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("modprobe ip_vs did not finish: %w", context.Cause(ctx))
	}
}

// connect opens the sockets that are not open.
func (c *Conn) connect() error {
	if c.handle != nil {
		return nil
	}
	path, namespace := "", netns.None()
	if c.namespace != 0 {
		path, namespace = fmt.Sprintf("/proc/self/fd/%d", c.namespace), netns.NsHandle(c.namespace)
	}
	handle, err := moby.New(path)
	if err != nil {
		return fmt.Errorf("cannot open a netlink socket: %w", hint(err))
	}
	own, err := openSocket(namespace, c.family)
	if err != nil {
		handle.Close()
		return fmt.Errorf("cannot open a netlink socket: %w", hint(err))
	}
	c.handle, c.own = handle, own
	return nil
}

// Close closes the connection. The kernel continues to balance.
func (c *Conn) Close() {
	if c.handle != nil {
		c.handle.Close()
		c.own.close()
		c.handle, c.own = nil, nil
	}
}

// by calls f, which uses moby/ipvs, with a timeout. moby/ipvs waits for an answer without a limit, so its
// socket is closed after the timeout.
func (c *Conn) by(limit time.Duration, f func(h *moby.Handle) error) error {
	if err := c.connect(); err != nil {
		return err
	}
	late := time.AfterFunc(limit, c.handle.Close)
	err := f(c.handle)
	if late.Stop() {
		return hint(err)
	}
	c.Close()
	if err != nil {
		err = fmt.Errorf("the kernel does not answer an IPVS request: %w", os.ErrDeadlineExceeded)
	}
	return err
}

// ask sends one of our own requests, and calls each with the attributes inside typ of each answer.
func (c *Conn) ask(flags uint16, r message, typ uint16, each func(attributes) error) error {
	if err := c.connect(); err != nil {
		return err
	}
	return hint(c.own.exchange(flags, r, func(answer []byte) error {
		a, err := nested(answer, typ)
		if err != nil {
			return err
		}
		return each(a)
	}))
}

// tell sends one of our own requests that has no answer but its success.
func (c *Conn) tell(r message) error {
	return c.ask(unix.NLM_F_ACK, r, 0, func(attributes) error { return errGarbled })
}

// Apply carries out the steps. If a step for a service fails, the later steps for that service are skipped, but not
// those for others. Deleting something that does not exist is not an error. The error names all failed steps.
func (c *Conn) Apply(steps []lvs.Step) error {
	var failed []error
	broken := make(map[lvs.ServiceKey]bool)
	for _, s := range steps {
		key, of := lvs.ServiceOf(s)
		if of && broken[key] {
			continue
		}
		if err := c.carryOut(s); err != nil {
			failed = append(failed, fmt.Errorf("cannot %s: %w", s, err))
			broken[key] = of
		}
	}
	return errors.Join(failed...)
}

func (c *Conn) carryOut(step lvs.Step) error {
	switch s := step.(type) {
	case lvs.AddService:
		return withModules(c.by(answerLimit, func(h *moby.Handle) error { return h.NewService(toService(s.Key, s.Service)) }))
	case lvs.EditService:
		return withModules(c.by(answerLimit, func(h *moby.Handle) error { return h.UpdateService(toService(s.Key, s.Service)) }))
	case lvs.DeleteService:
		return gone(c.by(answerLimit, func(h *moby.Handle) error { return h.DelService(toService(s.Key, lvs.Service{})) }))
	case lvs.AddDestination:
		return c.tell(request(cmdNewDest).key(s.Key).destination(s.Destination))
	case lvs.EditDestination:
		return c.tell(request(cmdSetDest).key(s.Key).destination(s.Destination))
	case lvs.DeleteDestination:
		return gone(c.tell(request(cmdDelDest).key(s.Key).destination(lvs.Destination{Addr: s.Addr})))
	case lvs.Flush:
		return c.by(answerLimit, (*moby.Handle).Flush)
	case lvs.SetTimeouts:
		return c.by(answerLimit, func(h *moby.Handle) error {
			return h.SetConfig(&moby.Config{TimeoutTCP: s.Timeouts.TCP, TimeoutTCPFin: s.Timeouts.TCPFin, TimeoutUDP: s.Timeouts.UDP})
		})
	case lvs.SetExpireNoDest:
		return c.setExpireNoDest(s.On)
	case lvs.SetDaemon:
		return c.setDaemon(s)
	}
	panic("internal error: unknown kind of change to the IPVS table")
}

// setDaemon stops the sync daemon of a role, and starts a new one if wanted. The settings of
// a running daemon cannot be changed.
func (c *Conn) setDaemon(s lvs.SetDaemon) error {
	err := c.tell(request(cmdDelDaemon).daemon(s.Role, nil))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = c.stopped(s.Role)
	}
	if err = gone(err); err != nil || s.Daemon == nil {
		return err
	}
	return c.tell(request(cmdNewDaemon).daemon(s.Role, s.Daemon))
}

// stopped checks whether a sync daemon has ended although the kernel did not answer the request to stop it.
// There is no answer if the daemon's thread had not started running yet: it then ends with EINTR, which
// netlink takes for the start of a dump.
func (c *Conn) stopped(role lvs.Role) error {
	daemons, err := c.daemons()
	if err == nil && daemons[role] != nil {
		err = fmt.Errorf("the IPVS sync daemon (%s) does not stop: %w", role, os.ErrDeadlineExceeded)
	}
	return err
}

// gone ignores the error that something to be deleted does not exist.
func gone(err error) error {
	if errors.Is(err, syscall.ESRCH) || errors.Is(err, syscall.ENOENT) {
		return nil
	}
	return err
}

// withModules adds which modules may be missing if a service cannot be created.
func withModules(err error) error {
	if errors.Is(err, syscall.ENOENT) {
		return fmt.Errorf("%w: the kernel has no such scheduler or persistence engine (modules ip_vs_NAME, ip_vs_pe_NAME)", err)
	}
	return err
}

// hint adds the remedy to errors that have one.
func hint(err error) error {
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: CAP_NET_ADMIN is missing", err)
	}
	return err
}
