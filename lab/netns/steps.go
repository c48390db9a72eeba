package netns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
	"github.com/solovip/solovip/lab/vm"
)

// playSteps plays the scenario. If an event does not happen in time, that is part of the history, not an error. But if
// it happens before the run is ready, the run ends, because there is nothing to break yet.
func (p *player) playSteps(ctx context.Context) error {
	ready := false
	for _, step := range p.job.Scenario.Steps {
		met, err := p.step(ctx, step)
		if err != nil {
			return fmt.Errorf("the step \"%s\" failed: %w", step, err)
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		ready = ready || step.Do == scenario.MarkReady
		if !met && !ready {
			break
		}
	}
	p.mu.Lock()
	p.over = true
	p.mu.Unlock()
	return nil
}

// step plays one step, and reports whether the event happened that it waits for, if any.
func (p *player) step(ctx context.Context, step scenario.Step) (met bool, err error) {
	switch step.Do {
	case scenario.MarkReady:
		p.waited = waiting()
		p.seen.mark(verify.Ready, "", step.String())
		return true, nil
	case scenario.Await:
		if p.seen.await(ctx, step) {
			p.seen.mark(verify.Met, step.Host, step.String())
			return true, nil
		}
		if ctx.Err() == nil {
			p.seen.late(step.Host, step.Missed())
		}
		return false, nil
	case scenario.Hold:
		last(ctx, step.For)
		return true, nil
	case scenario.Phase:
		drawn := time.Duration(p.random.Int64N(int64(step.For)))
		p.seen.mark(verify.Notice, "", fmt.Sprintf("wait for %v (a random delay, from seed %d)", quote.Duration(drawn), p.job.Seed))
		last(ctx, drawn)
		return true, nil
	case scenario.Handover, scenario.StandbyOn, scenario.StandbyOff, scenario.TakeOver, scenario.FenceNow, scenario.FenceClear, scenario.Take, scenario.MemberAdd, scenario.MemberRemove:
		p.seen.mark(verify.Order, step.Host, step.String())
		return p.order(ctx, step)
	case scenario.Stop, scenario.Lead, scenario.Edit, scenario.Reload, scenario.Install:
		p.seen.mark(verify.Order, step.Host, step.String())
	case scenario.Start, scenario.PowerOn, scenario.Thaw, scenario.Plug, scenario.Join, scenario.Allow, scenario.LinkUp, scenario.MendDisk, scenario.Unblock,
		scenario.MakeInterface, scenario.RegainName, scenario.RegainAddress, scenario.Unmute, scenario.SwitchOn, scenario.MendLink, scenario.StartService:
		kind := verify.Heal
		if step.Do == scenario.Start && step.Host == "" {
			kind = verify.Setup
		}
		p.seen.mark(kind, step.Host, step.String())
	case scenario.Kill, scenario.Freeze, scenario.KillWorker, scenario.FreezeWorker, scenario.KillGuardian, scenario.EndService, scenario.HangService, scenario.BreakService, scenario.FlushRules, scenario.Assign, scenario.Fill, scenario.PowerOff, scenario.Unplug, scenario.Cut, scenario.Drop, scenario.Wipe, scenario.Forge,
		scenario.DeleteInterface, scenario.RenameInterface, scenario.LoseAddresses, scenario.ChangeAddress, scenario.LinkDown, scenario.Flap, scenario.SlowDisk, scenario.Load, scenario.Reclaim, scenario.Block, scenario.Clock,
		scenario.Mute, scenario.SwitchOff, scenario.SlowLink:
		kills := slices.Contains([]scenario.Verb{scenario.Kill, scenario.KillWorker, scenario.FreezeWorker, scenario.PowerOff}, step.Do) && p.net.hosts[step.Host].runs()
		mark := verify.Mark{At: p.seen.now(), Kind: verify.Fault, Node: step.Host, Text: step.String(), Kills: kills}
		mark.DeadPort = step.Do == scenario.Mute
		mark.OneWay = mark.DeadPort && step.Way != scenario.Both
		p.seen.note(mark)
	}
	return true, p.change(ctx, step)
}

// last lets a state last for a time. It does not wait for an event.
func last(ctx context.Context, length time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(length):
	}
}

// steadily calls f at once and then at this interval, until ctx is done or f fails.
func steadily(ctx context.Context, interval time.Duration, f func() error) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		if err := f(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// change starts or ends a fault.
func (p *player) change(ctx context.Context, step scenario.Step) error {
	h := p.net.hosts[step.Host]
	switch step.Do {
	case scenario.Start:
		return p.start(step.Host)
	case scenario.Stop:
		return p.stop(h)
	case scenario.Kill:
		return h.kill(false)
	case scenario.Freeze:
		return h.signal(syscall.SIGSTOP, false)
	case scenario.Thaw:
		return h.signal(syscall.SIGCONT, false)
	case scenario.KillWorker:
		return h.signalNode(true, syscall.SIGKILL)
	case scenario.FreezeWorker:
		return h.signalNode(true, syscall.SIGSTOP)
	case scenario.KillGuardian:
		h.mu.Lock()
		h.told = true
		h.mu.Unlock()
		return h.signalNode(false, syscall.SIGKILL)
	case scenario.EndService:
		return h.signalWeb(syscall.SIGKILL)
	case scenario.HangService:
		return h.signalWeb(syscall.SIGSTOP)
	case scenario.FlushRules:
		return h.flushRules()
	case scenario.BreakService:
		return h.breakService()
	case scenario.Assign:
		vip := p.job.Scenario.VIP()
		return h.assign(vip.Addr().AsSlice(), net.CIDRMask(vip.Bits(), vip.Addr().BitLen()))
	case scenario.Fill:
		return h.fill()
	case scenario.PowerOff:
		return h.powerOff()
	case scenario.PowerOn:
		if err := h.powerOn(); err != nil {
			return err
		}
		return p.start(h.Name)
	case scenario.Unplug, scenario.Plug, scenario.LinkDown, scenario.LinkUp, scenario.DeleteInterface, scenario.MakeInterface,
		scenario.RenameInterface, scenario.RegainName, scenario.LoseAddresses, scenario.RegainAddress, scenario.ChangeAddress, scenario.Cut, scenario.Join,
		scenario.Block, scenario.Unblock, scenario.Drop, scenario.Allow, scenario.Mute, scenario.Unmute, scenario.SwitchOff, scenario.SwitchOn, scenario.SlowLink, scenario.MendLink:
		return p.rewire(h, step)
	case scenario.Wipe:
		return h.wipe()
	case scenario.Forge, scenario.Flap, scenario.Load, scenario.Reclaim, scenario.SlowDisk, scenario.MendDisk, scenario.StartService:
		return p.trouble(ctx, h, step)
	case scenario.Clock:
		return vm.MoveClock(step.For)
	case scenario.Lead:
		return p.lead(ctx, h)
	case scenario.Edit:
		return p.setup.edit(h, step.Old, step.New)
	case scenario.Reload:
		return h.reload()
	case scenario.Install:
		return p.setup.install(h, step.System)
	case scenario.Await, scenario.MarkReady, scenario.Hold, scenario.Phase, scenario.Handover, scenario.StandbyOn, scenario.StandbyOff, scenario.TakeOver,
		scenario.FenceNow, scenario.FenceClear, scenario.Take, scenario.MemberAdd, scenario.MemberRemove:
	}
	return errors.New("internal error: the lab tried to run this step as a fault or a repair, but it is neither")
}

// rewire changes the connection between a host and the others.
func (p *player) rewire(h *host, step scenario.Step) error {
	switch do := step.Do; { //nolint:staticcheck // a tagged one would have to name all the others
	case do == scenario.Unplug || do == scenario.Plug:
		return h.setPort(do == scenario.Plug, step.Link)
	case do == scenario.LinkDown || do == scenario.LinkUp:
		return h.setInterface(do == scenario.LinkUp, step.Link)
	case do == scenario.Cut || do == scenario.Join:
		return p.net.setIsolated(do == scenario.Cut, step.Host, step.Peer)
	case do == scenario.Block:
		return p.net.block(step)
	case do == scenario.Unblock:
		return p.net.unblock(step)
	case do == scenario.Drop:
		return p.drop(h, step)
	case do == scenario.Allow:
		return h.allow()
	case do == scenario.Mute:
		return h.mute(step.Link, step.Way)
	case do == scenario.Unmute:
		return h.unmute()
	case do == scenario.SwitchOff || do == scenario.SwitchOn:
		return p.net.setSwitches(do == scenario.SwitchOn, step.Link)
	case do == scenario.SlowLink || do == scenario.MendLink:
		h.delay.Store(int64(step.For)) // 0 ends the fault
		return nil
	}
	return p.net.rewire(h, step)
}

// trouble causes a fault that lasts for a time, or ends one.
func (p *player) trouble(ctx context.Context, h *host, step scenario.Step) error {
	if step.Do == scenario.Forge {
		err := p.forge(ctx, h, step.For)
		p.seen.mark(verify.Heal, h.Name, h.Name+" stops sending forged adverts")
		return err
	}
	if step.Do == scenario.Flap {
		err := p.flap(ctx, h, step)
		p.seen.mark(verify.Heal, h.Name, "the cable of "+h.Name+" is firmly plugged in again")
		return err
	}
	if step.Do == scenario.Load {
		p.load(ctx, h, step.For)
		return nil
	}
	if step.Do == scenario.Reclaim {
		p.reclaim(ctx, h, step.For)
		return nil
	}
	if step.Do == scenario.StartService {
		return p.setup.serve(h, "start")
	}
	if step.Do == scenario.MendDisk {
		return h.mendDisk()
	}
	h.disk.Slow(step.For)
	return nil
}

// drop makes a host's firewall drop the traffic that the step names.
func (p *player) drop(h *host, step scenario.Step) error {
	if step.Traffic == scenario.UnaskedTraffic {
		return h.rejectUnasked()
	}
	var peer netip.Addr
	if step.Peer != "" {
		peer = p.net.hosts[step.Peer].Addr
	}
	return h.drop(step.Traffic, step.Way, peer, step.Percent)
}

// flap takes a host's carrier away and gives it back, again and again until the step's time is over. Each state lasts
// for a random time of up to a second. At the end the carrier is there.
func (p *player) flap(ctx context.Context, h *host, step scenario.Step) error {
	end := time.Now().Add(step.For)
	for up := false; time.Now().Before(end) && ctx.Err() == nil; up = !up {
		if err := h.setPort(up, step.Link); err != nil {
			return err
		}
		last(ctx, time.Duration(p.random.Int64N(int64(time.Second))))
	}
	return h.setPort(true, step.Link)
}

// order runs an operator's command on a host and waits for its end. If the node refuses the command, that is part of
// the history, not an error of the lab.
func (p *player) order(ctx context.Context, step scenario.Step) (done bool, err error) {
	h := p.net.hosts[step.Host]
	// In a live upgrade, the new program has to start within the rest of the holder's permission, also beside many other scenarios.
	if step.Do == scenario.TakeOver {
		if err := h.giveCPUWeight(); err != nil {
			return false, err
		}
	}
	argv := p.setup.order(h, step)
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := h.inside(cmd.Start); err != nil {
		return false, fmt.Errorf("cannot start %s on %s: %w", argv[0], h.Name, err)
	}
	failed := cmd.Wait()
	said := strings.ReplaceAll(strings.TrimSpace(out.String()), "\n", "; ")
	if failed != nil {
		p.seen.mark(verify.Missed, h.Name, fmt.Sprintf("%s: %v: %s", step, failed, said))
		return false, nil
	}
	p.seen.mark(verify.Notice, h.Name, fmt.Sprintf("the command on %s printed: %s", h.Name, said))
	return true, nil
}

// start starts the daemons of one host or of all hosts. The witness starts first, so that the nodes find it.
func (p *player) start(only string) error {
	for _, role := range []scenario.Role{scenario.Server, scenario.Etcd, scenario.Witness, scenario.Node} {
		for _, declared := range p.job.Scenario.Named(role) {
			h := p.net.hosts[declared.Name]
			argv := p.setup.command(h)
			if argv == nil || only != "" && only != h.Name {
				continue
			}
			if err := p.boot(h); err != nil {
				return err
			}
			if err := p.ownProgram(h, argv); err != nil {
				return err
			}
			p.seen.running(h.Name, true)
			if err := h.start(p.setup.onDisk(h, argv), func(how string, wanted bool) { p.ended(h.Name, how, wanted) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// boot does what a node does before its daemon starts: it gets its default route, and starts a plain service.
func (p *player) boot(h *host) error {
	if h.Role != scenario.Node {
		return nil
	}
	for _, router := range p.job.Scenario.Named(scenario.Router) {
		if err := h.inside(func() error { return netlink.RouteReplace(&netlink.Route{Gw: router.Addr.AsSlice()}) }); err != nil {
			return fmt.Errorf("cannot add the default route on %s: %w", h.Name, err)
		}
	}
	if !p.job.Scenario.Plain {
		return nil
	}
	return p.setup.serve(h, "start")
}

// stop asks a host's daemon to stop. A witness that the system does not use has none.
func (p *player) stop(h *host) error {
	if h.Role == scenario.Witness && p.setup.command(h) == nil {
		return nil
	}
	return h.stop()
}

// ended records that a daemon has ended. If it ended by itself, the run fails.
func (p *player) ended(name, how string, wanted bool) {
	p.mu.Lock()
	over := p.over
	p.mu.Unlock()
	switch {
	case over:
	case wanted:
		p.seen.mark(verify.Notice, name, fmt.Sprintf("the daemon on %s has exited: %s", name, how))
	default:
		p.seen.mark(verify.Missed, name, fmt.Sprintf("the daemon on %s exited unexpectedly: %s", name, how))
	}
	p.seen.running(name, false)
	p.seen.says(Said{Node: name})
}
