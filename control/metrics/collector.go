package metrics

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/page"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

// keepFor is how long a snapshot serves further clients. It limits how often they can ask the daemon's loop.
const keepFor = 100 * time.Millisecond

// keepEvents is how long the recorded events serve an open page. They are read from the disk, but a failover has to show soon.
const keepEvents = 2 * time.Second

// Source is the daemon that the metrics are about: a node or a witness.
type Source struct {
	// Cluster is the name of the node's cluster. It is a label of all its metrics.
	Cluster string
	// Identity returns the ID of that cluster, and the members in its block. It must not block; nil: they are not known.
	Identity func() (id string, members []status.Member)
	// Node returns the status of the node; nil: this is a witness. While it blocks, scrapes do without it.
	Node func() status.Snapshot
	// Events returns what the daemon has recorded, oldest first; nil: nothing is recorded.
	Events func() ([]status.Event, error)
	// Gate returns how long before the deadline the kernel silences each address of the node; nil: the node has no gate.
	Gate func() (map[netip.Addr]time.Duration, error)
	// RunDir is the node's run directory, where the worker for virtual servers has its socket.
	RunDir string
	// Witness returns the status of the witness; nil: this is a node.
	Witness func() control.WitnessSnapshot
}

// collector turns snapshots into metrics.
type collector struct {
	cluster  string
	identity func() (string, []status.Member)
	log      *slog.Logger
	node     func(context.Context) (status.Snapshot, error) // nil: a witness
	lvs      func(context.Context) (virtual, error)
	gate     func(context.Context) (map[netip.Addr]time.Duration, error) // nil: no gate
	events   func(context.Context) ([]status.Event, error)               // nil: none are recorded
	witness  func(context.Context) (control.WitnessSnapshot, error)      // nil: a node
}

// virtual is the answer of the worker for virtual servers.
type virtual struct {
	lvs.Snapshot
	err error // wraps fs.ErrNotExist if there is no such worker
}

func newCollector(from Source, log *slog.Logger) *collector {
	c := &collector{cluster: from.Cluster, identity: from.Identity, log: log}
	if from.Node != nil {
		c.node = control.Shared(from.Node, keepFor)
		c.lvs = control.Shared(func() virtual { return askLVS(from.RunDir) }, keepFor)
	}
	if from.Events != nil {
		c.events = control.Shared(func() []status.Event {
			events, err := from.Events()
			if err != nil {
				log.Debug("the metrics page is missing the recorded counters", "err", err)
			}
			return events
		}, keepEvents)
	}
	if from.Gate != nil {
		c.gate = control.Shared(func() map[netip.Addr]time.Duration {
			margins, err := from.Gate()
			if err != nil {
				log.Debug("the metrics of solovip's nftables rules cannot be read", "err", err)
			}
			return margins
		}, keepFor)
	}
	if from.Witness != nil {
		c.witness = control.Shared(from.Witness, keepFor)
	}
	return c
}

// pages returns the source for the status page. It shares the snapshots with the scrapes.
func (c *collector) pages() page.Source {
	from := page.Source{Cluster: c.cluster, Node: c.node, Events: c.events, Witness: c.witness}
	if c.lvs != nil {
		from.LVS = func(ctx context.Context) (lvs.Snapshot, error) {
			v, err := c.lvs(ctx)
			return v.Snapshot, errors.Join(err, v.err)
		}
	}
	return from
}

func askLVS(runDir string) virtual {
	client, err := control.DialLVS(runDir)
	if err != nil {
		return virtual{err: err}
	}
	snap, err := client.LVS(context.Background()) // it has a time limit
	return virtual{snap, err}
}

// Describe implements prometheus.Collector. It describes nothing, because the metrics depend on the configuration.
func (c *collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	defer func() {
		// Prometheus's library calls Collect in a goroutine of its own, where a panic would end the daemon and all that it holds.
		if p := recover(); p != nil {
			c.log.Error("metrics are incomplete because of an error in solovip: please report it", "panic", p)
		}
	}()
	s := scrape{out: out, labels: prometheus.Labels{}}
	if c.node != nil {
		s.labels["cluster"] = c.cluster
	}
	responding := s.gauge("solovip_responding", "Whether the solovip process answers in time: 1 or 0. If it does not, "+
		"its other metrics are absent.", "worker")
	if c.witness != nil {
		snap, err := c.witness(context.Background())
		responding(one(err == nil), "witness")
		if err == nil {
			s.site(snap)
		}
	}
	if c.node == nil {
		return
	}
	var beside sync.WaitGroup
	var balancer virtual
	beside.Go(func() {
		var late error
		if balancer, late = c.lvs(context.Background()); late != nil {
			balancer.err = late
		}
	})
	var margins map[netip.Addr]time.Duration
	if c.gate != nil {
		beside.Go(func() { margins, _ = c.gate(context.Background()) }) // without an answer the metric is missing
	}
	snap, err := c.node(context.Background())
	responding(one(err == nil), "vrrp")
	if err == nil {
		s.node(snap)
	}
	if c.identity != nil {
		id, members := c.identity()
		s.identity(id, members, snap.Members)
	}
	beside.Wait()
	margin := s.gauge("solovip_gate_margin_seconds", "How long before the permission expires the kernel will block the VIP, "+
		"as read back from the kernel. A negative value means that the VIP would be blocked too late.", "address")
	for a, m := range margins {
		margin(m.Seconds(), a.String())
	}
	if !errors.Is(balancer.err, fs.ErrNotExist) { // else there are no virtual servers
		responding(one(balancer.err == nil), "lvs")
	}
	if balancer.err == nil {
		s.balancer(balancer.Snapshot)
	}
}

// scrape writes the metrics of one scrape.
type scrape struct {
	out    chan<- prometheus.Metric
	labels prometheus.Labels // of all metrics
}

// sample writes one value of a metric, with the values of its labels.
type sample func(value float64, labels ...string)

func (s scrape) gauge(name, help string, labels ...string) sample {
	return s.metric(prometheus.GaugeValue, name, help, labels)
}

func (s scrape) counter(name, help string, labels ...string) sample {
	return s.metric(prometheus.CounterValue, name, help, labels)
}

// summary writes a count of durations and their sum.
func (s scrape) summary(name, help string, labels ...string) func(count uint64, sum float64, labels ...string) {
	desc := prometheus.NewDesc(name, help, labels, s.labels)
	return func(count uint64, sum float64, labels ...string) {
		m, err := prometheus.NewConstSummary(desc, count, sum, nil, valid(labels)...)
		if err != nil {
			m = prometheus.NewInvalidMetric(desc, err)
		}
		s.out <- m
	}
}

// valid replaces invalid UTF-8 in the values of labels: a keepalived.conf may have names in any encoding.
func valid(labels []string) []string {
	for i := range labels {
		labels[i] = strings.ToValidUTF8(labels[i], "?")
	}
	return labels
}

func (s scrape) metric(kind prometheus.ValueType, name, help string, labels []string) sample {
	desc := prometheus.NewDesc(name, help, labels, s.labels)
	return func(value float64, labels ...string) {
		m, err := prometheus.NewConstMetric(desc, kind, value, valid(labels)...)
		if err != nil {
			m = prometheus.NewInvalidMetric(desc, err)
		}
		s.out <- m
	}
}

// choice writes a metric with a label of the same name, which is 1 for the value that applies and 0 for the others.
func choice[T ~string](put sample, is T, all []T, labels ...string) {
	for _, v := range all {
		put(one(v == is), append(slices.Clip(labels), string(v))...)
	}
}

func one(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// seconds converts milliseconds.
func seconds[N int64 | float64](ms N) float64 { return float64(ms) / 1000 }
