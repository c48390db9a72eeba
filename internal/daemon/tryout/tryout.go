package tryout

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/core/standing"
	"github.com/solovip/solovip/node/settings"
)

// Change is a reload that has not happened.
type Change struct {
	Running, Next *settings.Settings
	Claims        []standing.Claim // as they stand now
	Pools         Pools
	HeldByPeers   []netip.Addr // a new VIP may be on another node already, which has been reloaded first
}

// Outcome is what it would do.
type Outcome struct {
	Effects []string `json:"effects,omitempty"` // all of it, with the three lists below
	Flaws   []string `json:"flaws,omitempty"`   // what would not work on this node
	// Hopeless has a flaw by the name of a claim that is down already. It stops a reload only if each node has one for that claim.
	Hopeless map[string]string `json:"hopeless,omitempty"`
	Losses   []string          `json:"losses,omitempty"` // what clients would lose

	// Untried has the new or changed trackers, by their standing.Trouble.About. Only loading them shows whether they pass.
	Untried []string `json:"untried,omitempty"`
	// ShowsWithin is how long after the reload their failure would count.
	ShowsWithin time.Duration `json:"shows_within,omitempty"`
}

// harm is what a flaw does to a claim that this node holds.
type harm uint8

// The harms, the worst last.
const (
	harmless     harm = iota // the holder goes on serving
	handsOver                // it keeps the claim unless another node is better
	letsGo                   // it releases the claim in any case
	failsService             // its guarded service is restarted, or does not start
)

// flaw is something in the next configuration that would not work on this host.
type flaw struct {
	claim string
	harm  harm
	text  string
}

// trial is one call of Try.
type trial struct {
	Change
	claims map[string]standing.Claim
	units  map[string]unit // those that only the next configuration guards
	harms  map[string]harm // the worst one of each claim
	out    Outcome

	firstHarmfulFlaw string // of those that would cost a holder its VIP or its service
}

// hostAnswers limits all questions to the host together.
const hostAnswers = 15 * time.Second

// Try returns what the reload would do. The daemon's loop must not call it.
func (c Change) Try(ctx context.Context) Outcome {
	ctx, cancel := context.WithTimeout(ctx, hostAnswers)
	defer cancel()
	t := c.begin()
	t.tryLinks()
	t.tryUnits(ctx)
	t.tryPrograms(ctx)
	t.tryHealth(ctx)
	t.tryPools(ctx)
	t.tryNewAddresses(ctx)
	t.noteTrackers()
	t.noteAddresses()
	t.noteVirtualServers()
	t.noteServices()
	t.noteHolders()
	return t.out
}

func (c Change) begin() *trial {
	t := &trial{Change: c, claims: map[string]standing.Claim{}, harms: map[string]harm{}}
	for _, claim := range c.Claims {
		t.claims[claim.Name] = claim
	}
	t.followRenames()
	return t
}

// followRenames lets a new claim stand as the one that has its VIPs now.
func (t *trial) followRenames() {
	claimOfVIP := map[netip.Addr]standing.Claim{}
	for _, c := range t.Claims {
		for _, a := range t.Running.Claims[c.Name].Addresses {
			claimOfVIP[a.Prefix.Addr()] = c
		}
	}
	for name, next := range t.Next.Claims {
		for _, a := range next.Addresses {
			if t.claims[name].Name == "" {
				t.claims[name] = claimOfVIP[a.Prefix.Addr()]
			}
		}
	}
}

func (t *trial) effect(text string) {
	if !slices.Contains(t.out.Effects, text) {
		t.out.Effects = append(t.out.Effects, text)
	}
}

func (t *trial) flaw(f flaw) {
	t.harms[f.claim] = max(t.harms[f.claim], f.harm)
	t.effect(f.text)
	if f.harm != harmless {
		t.firstHarmfulFlaw = cmp.Or(t.firstHarmfulFlaw, f.text)
	}
	c := t.claims[f.claim]
	losesVIP := c.Held && f.harm == letsGo
	switch {
	case c.Down && !losesVIP:
		if t.out.Hopeless == nil {
			t.out.Hopeless = map[string]string{}
		}
		t.out.Hopeless[f.claim] = cmp.Or(t.out.Hopeless[f.claim], f.text)
	case !slices.Contains(t.out.Flaws, f.text):
		t.out.Flaws = append(t.out.Flaws, f.text)
	}
}

// loss notes something that clients would lose, about which the operator has to be asked.
func (t *trial) loss(text string) {
	t.effect(text)
	t.out.Losses = append(t.out.Losses, text)
}

// serviceLoss notes that the guarded services of a claim would be interrupted. That is no loss if they have failed already.
func (t *trial) serviceLoss(claim, text string) {
	if t.claims[claim].ServicesFail {
		t.effect(text)
		return
	}
	t.loss(text)
}
