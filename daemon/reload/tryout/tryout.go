package tryout

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node/standing"
)

// Change describes a reload that has not happened yet.
type Change struct {
	Running, Next *settings.Settings
	Claims        []standing.Claim // the current state of the claims
	Pools         Pools
	HeldByPeers   []netip.Addr // a new VIP is no conflict if it is on a peer that was reloaded first
}

// Outcome is what a reload would do.
type Outcome struct {
	Effects []string `json:"effects,omitempty"` // all consequences, including those in Flaws, Hopeless and Losses
	Flaws   []string `json:"flaws,omitempty"`   // what would not work on this node
	// Hopeless holds the first flaw of each claim that is already down, by the claim's name. Such a flaw stops a reload only if every node
	// has one for that claim.
	Hopeless map[string]string `json:"hopeless,omitempty"`
	Losses   []string          `json:"losses,omitempty"` // what clients would lose

	// Untried lists the new and changed trackers, named as in standing.Trouble.About. Only loading them shows whether they pass.
	Untried []string `json:"untried,omitempty"`
	// ShowsWithin is how long after the reload it may take until an untried tracker counts as failed.
	ShowsWithin time.Duration `json:"shows_within,omitempty"`
}

// harm is what a flaw does to a claim that this node holds.
type harm uint8

// The kinds of harm, from the mildest to the worst.
const (
	harmless     harm = iota // the holder goes on serving
	handsOver                // the holder keeps the claim unless another node ranks higher
	letsGo                   // the holder releases the claim in any case
	failsService             // the guarded service is restarted, or does not start
)

// flaw is something in the next configuration that would not work on this host.
type flaw struct {
	claim string
	harm  harm
	text  string
}

// trial holds the state of one call of Try or HarmAsHolder.
type trial struct {
	Change
	claims map[string]standing.Claim
	units  map[string]unit // the units that only the next configuration guards
	harms  map[string]harm // the worst harm to each claim
	out    Outcome

	firstHarmfulFlaw string // the text of the first flaw whose harm is not harmless
}

// hostAnswers is the time limit for all tests of one trial together.
const hostAnswers = 15 * time.Second

// Try returns what the reload would do. It blocks while the tests run, so the daemon's loop must not call it.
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

// followRenames gives each claim with a new name the state of the claim that has its VIPs now.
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

// flaw records a flaw. If its claim is already down, the flaw goes into Hopeless instead of Flaws, so that it does not block a repair. The
// exception is a flaw that would make this node release the VIP.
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

// loss records something that clients would lose. The operator has to confirm such a reload.
func (t *trial) loss(text string) {
	t.effect(text)
	t.out.Losses = append(t.out.Losses, text)
}

// serviceLoss records that the guarded services of a claim would be interrupted. That is not a loss if they have already failed.
func (t *trial) serviceLoss(claim, text string) {
	if t.claims[claim].ServicesFail {
		t.effect(text)
		return
	}
	t.loss(text)
}
