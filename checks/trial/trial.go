package trial

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/settings"
)

// This file runs the checks, and combines their outcomes into a verdict for each real server.

// mostAtOnce is how many checks run at the same time. The timeout of any further check begins only when that check starts.
const mostAtOnce = 128

// Run runs each check once, and compares the results with the kernel's table. It returns when all checks have ended. If ctx ends, they end
// at once.
func Run(ctx context.Context, cfg *config.Config) Report {
	table, err := kernelTable(ctx, cfg.Process.IPVS)
	report := against(ctx, cfg, table)
	report.Unread = err
	return report
}

// DeadPools runs each check once, and returns the names of the virtual servers whose real servers are all down.
func DeadPools(ctx context.Context, cfg *config.Config) (names []string) {
	for i, pool := range against(ctx, cfg, nil).Pools {
		if !slices.ContainsFunc(pool.Servers, func(s Server) bool { return s.Verdict != Down }) {
			names = append(names, cfg.Virtual.Servers[i].Name)
		}
	}
	return names
}

// against runs the checks, and compares their results with an IPVS table, which may be nil.
func against(ctx context.Context, cfg *config.Config, table lvs.Table) Report {
	plan := settings.New(cfg)
	outcomes := make(map[lvs.CheckID]*probe.Outcome, len(plan.Checks))
	var running errgroup.Group
	running.SetLimit(mostAtOnce)
	for id, c := range plan.Checks {
		outcome := new(probe.Outcome)
		outcomes[id] = outcome
		running.Go(func() error {
			*outcome = attempt(ctx, c)
			return nil
		})
	}
	_ = running.Wait() // none returns an error
	report := Report{HasTable: table != nil}
	known := configured(plan.LVS.Servers)
	for _, v := range plan.LVS.Servers {
		pool := Pool{Name: v.Name}
		for _, r := range v.Reals {
			s := judge(r, plan.Checks, outcomes)
			s.InTable, s.Weight = weightIn(table, v.Keys, r.Addr, r.Forwarding.Method)
			pool.Servers = append(pool.Servers, s)
		}
		pool.Servers = append(pool.Servers, strangers(table, v.Keys, known)...)
		report.Pools = append(report.Pools, pool)
	}
	return report
}

// judge returns the verdict that a freshly started daemon would reach from the outcomes of a real server's checks.
func judge(r lvs.RealServer, checks map[lvs.CheckID]virtual.Checker, outcomes map[lvs.CheckID]*probe.Outcome) Server {
	s := Server{Addr: r.Addr, Verdict: Up}
	for _, use := range r.Checks {
		o, check := outcomes[use.ID], checks[use.ID].Check
		if o.OK {
			continue
		}
		s.Why = append(s.Why, check.Keyword()+": "+strings.TrimPrefix(o.Why, check.Keyword()+" "))
		// With the keyword `alpha`, a server counts as down until its check has a result. BFD is an exception: this package can never check
		// it, but a running node would get a result.
		if _, bfd := check.(virtual.BFDCheck); o.Unknown && (bfd || !use.Alpha) {
			s.Verdict = min(s.Verdict, Unchecked)
		} else {
			s.Verdict = Down
		}
	}
	return s
}

// attempt runs one check. For an HTTP check, it requests each URL in turn until one fails.
func attempt(ctx context.Context, c virtual.Checker) probe.Outcome {
	switch check := c.Check.(type) {
	case virtual.BFDCheck:
		return probe.Outcome{Unknown: true, Why: "BFD can only be checked by a running node"}
	case virtual.FileCheck:
		check.File.Init = nil // so that the file is not created
		c.Check = check
		return watch(ctx, c)
	case virtual.BrokenCheck:
		return watch(ctx, c)
	case virtual.HTTPCheck:
		for _, u := range check.URLs {
			check.URLs = []virtual.URL{u}
			c.Check = check
			if o := ask(ctx, c); !o.OK {
				return o
			}
		}
		return probe.Outcome{OK: true}
	case virtual.TCPCheck, virtual.SMTPCheck, virtual.DNSCheck, virtual.MiscCheck, virtual.UDPCheck, virtual.PingCheck:
	}
	return ask(ctx, c)
}

// ask sends one request for a check, with the check's timeout.
func ask(ctx context.Context, c virtual.Checker) probe.Outcome {
	p, err := probe.New(c)
	if err != nil {
		return probe.Outcome{Why: err.Error()}
	}
	ctx, cancel := context.WithTimeout(ctx, probe.Limit(c))
	defer cancel()
	return p.Probe(ctx)
}

// watch returns the first outcome of a check that is not polled but reports changes by itself. Such a check reports its first outcome at
// once.
func watch(ctx context.Context, c virtual.Checker) probe.Outcome {
	w, err := probe.NewWatcher(c, probe.Options{})
	if err != nil {
		return probe.Outcome{Why: err.Error()}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcome := probe.Outcome{Unknown: true, Why: "interrupted"}
	w.Watch(ctx, func(o probe.Outcome) {
		outcome = o
		cancel()
	})
	return outcome
}
