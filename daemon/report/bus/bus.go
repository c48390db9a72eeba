package bus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"
	"github.com/godbus/dbus/v5/introspect"
	"github.com/godbus/dbus/v5/prop"

	"github.com/solovip/solovip/internal/async/wait"
)

const (
	instanceInterface   = "org.keepalived.Vrrp1.Instance"
	propertiesInterface = "org.freedesktop.DBus.Properties"
	root                = "/org/keepalived/Vrrp1/Instance/"

	// againEvery is the pause before the next attempt to connect to the bus.
	againEvery = 5 * time.Second
	// maxWaiting is how many changes can wait for the bus. Further changes cause no signal, but the objects always
	// show the latest state.
	maxWaiting = 1024
)

// Instance identifies a VRRP instance on the bus.
type Instance struct {
	Name, Interface string
	VRID            uint8
	Six             bool // IPv6
}

// Config defines what is published.
type Config struct {
	Service   string // the name on the bus; empty: nothing is published
	Instances []Instance
}

// state is a state as keepalived publishes it.
type state struct {
	Code uint32
	Name string
}

var states = map[string]state{"INIT": {0, "Init"}, "BACKUP": {1, "Backup"}, "MASTER": {2, "Master"}, "FAULT": {3, "Fault"}} //nolint:gochecknoglobals // a table

// Bus publishes states. Its methods are safe for concurrent use and, except for Close, never block.
type Bus struct {
	log *slog.Logger

	mu     sync.Mutex // guards the fields below
	cfg    Config
	last   map[string]state // by instance
	change chan string      // instances whose state has changed; nil: nothing is published
	stop   func()
	ended  chan struct{} // closed when the last connection has ended
}

// New returns a Bus that publishes nothing yet.
func New(log *slog.Logger) *Bus {
	ended := make(chan struct{})
	close(ended)
	return &Bus{log: log, last: map[string]state{}, stop: func() {}, ended: ended}
}

// Use switches to another configuration.
func (b *Bus) Use(cfg Config) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if reflect.DeepEqual(b.cfg, cfg) {
		return
	}
	b.stop()
	b.cfg, b.change, b.stop = cfg, nil, func() {}
	if cfg.Service == "" {
		return
	}
	before, ended, change := b.ended, make(chan struct{}), make(chan string, maxWaiting)
	ctx, cancel := context.WithCancel(context.Background())
	b.change, b.stop, b.ended = change, cancel, ended
	go func() {
		defer close(ended)
		<-before // it owns the name until then
		b.run(ctx, cfg, change)
	}()
}

// Close leaves the bus. It waits for that at most a second.
func (b *Bus) Close() {
	b.Use(Config{})
	b.mu.Lock()
	ended := b.ended
	b.mu.Unlock()
	select {
	case <-ended:
	case <-time.After(time.Second): // the bus does not answer
	}
}

// Tell publishes the state of an instance: INIT, BACKUP, MASTER or FAULT. It ignores all other states.
func (b *Bus) Tell(instance, word string) {
	s, known := states[word]
	if !known {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last[instance] = s
	select {
	case b.change <- instance:
	default:
	}
}

func (b *Bus) state(instance string) state {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s, known := b.last[instance]; known {
		return s
	}
	return states["INIT"]
}

// run serves the bus until ctx ends, and connects again when the connection is lost.
func (b *Bus) run(ctx context.Context, cfg Config, change <-chan string) {
	told := ""
	for ctx.Err() == nil {
		err := b.serve(ctx, cfg, change)
		if ctx.Err() != nil {
			return
		}
		if err.Error() != told {
			told = err.Error()
			b.log.Warn("states cannot be published on D-Bus; retrying", "service", cfg.Service, "err", err)
		}
		wait.Pause(ctx, againEvery)
	}
}

// serve publishes the instances until the connection is lost or ctx ends.
func (b *Bus) serve(ctx context.Context, cfg Config, change <-chan string) error {
	conn, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err != nil {
		return err
	}
	defer conn.Close()
	paths := map[string]dbus.ObjectPath{}
	for _, in := range cfg.Instances {
		path := in.path()
		paths[in.Name] = path
		about := introspect.NewIntrospectable(&introspect.Node{Name: string(path), Interfaces: []introspect.Interface{
			introspect.IntrospectData, prop.IntrospectData,
			{
				Name:       instanceInterface,
				Properties: []introspect.Property{{Name: "Name", Type: "s", Access: "read"}, {Name: "State", Type: "(us)", Access: "read"}},
				Signals:    []introspect.Signal{{Name: "VrrpStatusChange", Args: []introspect.Arg{{Name: "status", Type: "u"}}}},
			},
		}})
		if err := errors.Join(conn.Export(properties{b, in.Name}, path, propertiesInterface), conn.Export(about, path, "org.freedesktop.DBus.Introspectable")); err != nil {
			return err
		}
	}
	reply, err := conn.RequestName(cfg.Service, dbus.NameFlagDoNotQueue)
	switch {
	case err != nil:
		return err
	case reply != dbus.RequestNameReplyPrimaryOwner:
		return fmt.Errorf("another program owns the D-Bus name %s: choose a different one with dbus_service_name", cfg.Service)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-conn.Context().Done():
			return errors.New("the connection to D-Bus was lost")
		case name := <-change:
			path, known := paths[name]
			if !known {
				continue
			}
			is := b.state(name)
			err := conn.Emit(path, propertiesInterface+".PropertiesChanged", instanceInterface, map[string]dbus.Variant{"State": dbus.MakeVariant(is)}, []string{})
			if err == nil {
				err = conn.Emit(path, instanceInterface+".VrrpStatusChange", is.Code)
			}
			if err != nil {
				return err
			}
		}
	}
}

// properties answers requests for the properties of an instance.
type properties struct {
	b        *Bus
	instance string
}

// GetAll implements org.freedesktop.DBus.Properties.GetAll.
func (p properties) GetAll(of string) (map[string]dbus.Variant, *dbus.Error) {
	if of != instanceInterface && of != "" {
		return nil, prop.ErrIfaceNotFound
	}
	return map[string]dbus.Variant{"Name": dbus.MakeVariant(p.instance), "State": dbus.MakeVariant(p.b.state(p.instance))}, nil
}

// Get implements org.freedesktop.DBus.Properties.Get.
func (p properties) Get(of, name string) (dbus.Variant, *dbus.Error) {
	all, err := p.GetAll(of)
	if err != nil {
		return dbus.Variant{}, err
	}
	v, known := all[name]
	if !known {
		return dbus.Variant{}, prop.ErrPropNotFound
	}
	return v, nil
}

// path returns the object path of an instance, in keepalived's format.
func (in Instance) path() dbus.ObjectPath {
	family := "IPv4"
	if in.Six {
		family = "IPv6"
	}
	link := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_' // a path may contain no other characters
	}, in.Interface)
	return dbus.ObjectPath(fmt.Sprintf("%s%s/%d/%s", root, link, in.VRID, family))
}
