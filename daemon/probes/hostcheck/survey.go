package hostcheck

import (
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/vrrp/holding"
)

// This file combines what a claim is predicted to lack on this host (see foresee.go) with what is really missing while the node holds the
// claim, and tells the node.

const (
	// foreseeEvery is how often the kernel is queried even if no interface or address has changed, because routes and sysctls can change
	// too.
	foreseeEvery = 5 * time.Second
	// rememberAfter is how long something must have been missing on the holder to still count after the release. If it was missing only
	// briefly, it may have been a side effect of whatever caused the release.
	rememberAfter = 3 * time.Second
)

// Survey tracks which addresses, routes and rules this host lacks for each claim. Only the daemon's loop may use it.
type Survey struct {
	// Altnames lists the interfaces that the settings name by an altname which did not yet exist when the settings were read.
	Altnames []diagnose.Altname

	claims *executor.Claims
	host   *hostnet.Host

	of       *settings.Settings // the settings for which foreseen was computed
	due      time.Time          // when the kernel is to be queried again
	foreseen map[string][]diagnose.Lack
	surprise map[string]surprise
	present  map[string][]diagnose.Lack // the result of the last Look, for the claims that lack something
}

// surprise records what was missing while this node held a claim, although foresee had not predicted it. Only holding the claim again could
// show that the problem is gone. So the record keeps counting against this node until then, or until a reload. Otherwise this node would
// take the claim back, and fail, again and again.
type surprise struct {
	lacks       []diagnose.Lack
	first, last time.Time // when something was first and last seen to be missing
}

// New returns a Survey that has not looked yet.
func New(claims *executor.Claims, host *hostnet.Host) *Survey {
	return &Survey{claims: claims, host: host, present: map[string][]diagnose.Lack{}}
}

// Changed makes the next Look query the kernel again.
func (s *Survey) Changed() { s.due = time.Time{} }

// Look brings the survey up to date, and returns an event for each claim on which the node's knowledge is out of date.
func (s *Survey) Look(now time.Time, n *node.Node) (news []node.Lacking) {
	if present := s.claims.Settings(); present != s.of {
		s.of, s.due, s.surprise = present, time.Time{}, map[string]surprise{}
	}
	if !now.Before(s.due) {
		s.foreseen, s.due = foresee(s.of), now.Add(foreseeEvery)
		s.Altnames = lateAltnames(s.of, s.host.HasInterface)
	}
	refused := map[string][]diagnose.Lack{}
	for _, m := range s.host.Routing.Missing() {
		refused[m.Claim] = append(refused[m.Claim], diagnose.Lack{Claim: m.Claim, What: m.What, Cause: diagnose.Refused})
	}
	clear(s.present)
	for c := range s.claims.Running() {
		is := node.Lacking{Claim: c.Name}
		if all := s.look(now, c, refused[c.Name]); len(all) > 0 {
			s.present[c.Name], is.What = all, all[0].What
		}
		if is != node.LackOf(n, c.Name) {
			news = append(news, is)
		}
	}
	return news
}

// look returns what one claim lacks. refused lists the claim's routes and rules that the kernel has rejected.
func (s *Survey) look(now time.Time, c *executor.Claim, refused []diagnose.Lack) []diagnose.Lack {
	foreseen, was := s.foreseen[c.Name], s.surprise[c.Name]
	if !c.Held {
		if was.last.Sub(was.first) < rememberAfter {
			delete(s.surprise, c.Name)
			return foreseen
		}
		return slices.Concat(foreseen, was.lacks)
	}
	// Drop the predictions about routes, because on the holder the kernel's actual answer is known.
	all := slices.DeleteFunc(slices.Clone(foreseen), func(l diagnose.Lack) bool { return !l.Address })
	for _, a := range s.host.Placer.Missing(c.Name) {
		if !slices.ContainsFunc(all, func(l diagnose.Lack) bool { return l.What == a.Prefix.Addr().String() }) {
			all = append(all, addressLack(c.Name, a, diagnose.Refused, a.Interface))
		}
	}
	if len(c.Without) == 0 { // otherwise a route may only be waiting for an address that another node still has
		all = append(all, refused...)
	}
	if delete(s.surprise, c.Name); len(all) > 0 && len(foreseen) == 0 {
		if was.first.IsZero() {
			was.first = now
		}
		s.surprise[c.Name] = surprise{slices.Clone(all), was.first, now}
	}
	for i := range all {
		all[i].Held = true
	}
	return all
}

// All returns what the last Look has found, by claim.
func (s *Survey) All() (all []diagnose.Lack) {
	if len(s.present) > 0 {
		for _, c := range s.of.Node.Claims {
			all = append(all, s.present[c.Name]...)
		}
	}
	return all
}

func addressLack(claim string, a holding.Address, cause diagnose.Cause, iface string) diagnose.Lack {
	return diagnose.Lack{Claim: claim, What: a.Prefix.Addr().String(), Address: true, Cause: cause, Where: iface}
}
