package mesh

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/node/loss"
)

// A message is one byte, with the version in its upper half and the kind in its lower half, and a JSON object.
// A reader skips unknown keys, so a newer member may add some. A change that an older member would
// misunderstand needs a new version.
const (
	wireVersion = 1

	kindReports kind = 1
	kindRequest kind = 2
	kindAnswer  kind = 3
)

// The limits for messages. A message that exceeds them is not sent, and is dropped as malformed when it arrives.
const (
	maxMembers = arbiter.MaxMembers   // of a cluster, including this one
	maxClaims  = arbiter.MaxClaims    // in one report
	maxText    = arbiter.MaxClaimName // bytes in the name of a claim, an address or a state

	maxName    = 64      // bytes in the name of a member or a cluster
	maxWhy     = 512     // bytes in Answer.Why and ClaimReport.Barred; longer texts are cut
	maxHas     = 1 << 17 // bytes for everything that a claim has: two thousand addresses
	maxMessage = 1 << 19 // bytes in a message; enough for a report of maxClaims claims
	maxPacket  = 1200    // bytes in a message that is sent by UDP

	// maxNumber limits incarnations, epochs and proposals. They grow by 1 or are times in nanoseconds. A number
	// within the limit can still be exceeded by a higher one.
	maxNumber = 1 << 62

	// maxSpan limits durations that are added to a time.
	maxSpan = 366 * 24 * time.Hour
)

// maxPacket leaves room for the envelope (at most 144 bytes), UDP and IPv6 (48) in a packet of 1400 bytes.
// Tunnels have the smallest MTU in practice. A fragmented packet is lost if any fragment is lost, or is dropped
// by a filter.

// kind says what a message contains.
type kind uint8

// message is a message from one member to another.
type message struct {
	kind kind

	// From is the member that has sent this copy. It may be a relay.
	From string `json:"from"`

	// Run identifies the run of the member that asks: the ID of a Request is unique only within a run. Relays
	// and the answer repeat it.
	Run uint64 `json:"run,omitempty"`

	// Age is how long before this copy was sent its origin made the request or the answer, in milliseconds.
	Age uint64 `json:"age,omitempty"`

	// Yours is the newest report of the receiver that the sender knows. If a member was restarted and has lost
	// its incarnation, the others would take its reports for old ones. From Yours it learns how high its
	// incarnation must be.
	Yours *stamp `json:"yours,omitempty"`

	// Lists has the numbers of the long lists of claims that the sender knows. It need not be sent them again.
	Lists []uint64 `json:"lists,omitempty"`

	// Patches says that the sender can apply a patch to those lists: see patch.go.
	Patches bool `json:"patches,omitempty"`

	// Misses has the members that the sender does not hear directly. Selective says that it needs no other reports passed on,
	// even in a small cluster: see relay.go.
	Misses    names `json:"misses,omitempty"`
	Selective bool  `json:"only,omitempty"`

	// Base names the last whole packet of reports that the sender has of the receiver: see delta.go.
	Base baseID `json:"base,omitempty"`

	// Bundles says that this run of the sender reads bundles: see bundle.go.
	Bundles bool `json:"bundles,omitempty"`

	// Loss numbers the packets of reports, and has the sender's counts of lost ones: see loss.go.
	Loss loss.Head `json:"loss,omitzero"`

	Reports []passedOn       `json:"reports,omitempty"`
	Request *arbiter.Request `json:"request,omitempty"`
	Answer  *arbiter.Answer  `json:"answer,omitempty"`
}

// passedOn is a report. If its origin is not the sender, Made and Age prove that it is new: the stamp with
// which it reached the sender, and how long before this message it was made, in milliseconds.
type passedOn struct {
	arbiter.Report
	Made fresh.Stamp `json:"made,omitzero"`
	Age  uint64      `json:"age,omitempty"`

	// List is the number of the list of claims, if the report is too long for a packet. A member that knows the
	// list gets the report without the claims. No other list has the same number.
	List uint64 `json:"list,omitempty"`

	// Patch stands for the claims, if the member knows an earlier list.
	Patch *patch `json:"patch,omitempty"`
}

// stamp gives the order of a member's reports.
type stamp struct {
	Incarnation uint64 `json:"incarnation"`
	Seq         uint64 `json:"seq"`
}

func stampOf(r arbiter.Report) stamp { return stamp{r.Incarnation, r.Seq} }

// newer reports whether s comes after old.
func (s stamp) newer(old stamp) bool {
	return arbiter.Report{Incarnation: s.Incarnation, Seq: s.Seq}.Newer(
		arbiter.Report{Incarnation: old.Incarnation, Seq: old.Seq})
}

var (
	errNewer   = errors.New("the mesh message comes from a newer version of solovip")
	errUnknown = errors.New("the mesh message has an unknown type")
	errTooLong = fmt.Errorf("the mesh message is longer than the limit of %d bytes", maxMessage)
)

// encode encodes m, which must keep to the limits.
func encode(m message) []byte {
	return appendJSON(m.kind, m)
}

// appendJSON returns the header byte for k, followed by v in JSON.
func appendJSON(k kind, v any) []byte {
	body, err := json.Marshal(v)
	if err != nil {
		panic("mesh: internal error: cannot encode a message: " + err.Error())
	}
	return append([]byte{wireVersion<<4 | byte(k)}, body...)
}

// parse decodes a message. It accepts only messages within the limits. The caller has to check whether the
// names in it belong to members.
func parse(b []byte) (message, error) {
	if len(b) == 0 {
		return message{}, errors.New("the mesh message is empty")
	}
	if len(b) > maxMessage {
		return message{}, errTooLong
	}
	if version := b[0] >> 4; version != wireVersion {
		if version > wireVersion {
			return message{}, errNewer
		}
		return message{}, fmt.Errorf("the mesh message uses protocol version %d, which is no longer supported", version)
	}
	m := message{kind: kind(b[0] & 0x0f)}
	if m.kind < kindReports || m.kind > kindAnswer {
		return message{}, errUnknown
	}
	if err := json.Unmarshal(b[1:], &m); err != nil {
		return message{}, fmt.Errorf("cannot decode the mesh message: %w", err)
	}
	if err := m.check(); err != nil {
		return message{}, err
	}
	return m, nil
}

// check checks m against the limits, and removes what does not belong to its kind.
func (m *message) check() error {
	if err := checkText("sender", m.From, maxName); err != nil {
		return err
	}
	switch m.kind {
	case kindReports:
		m.Request, m.Answer = nil, nil
		if len(m.Reports) > maxMembers || len(m.Lists) > maxMembers {
			return fmt.Errorf("the mesh message contains %d status reports and %d lists, but the limit is %d of each",
				len(m.Reports), len(m.Lists), maxMembers)
		}
		for _, r := range m.Reports {
			if err := errors.Join(checkReport(r.Report), r.Patch.check(r.Node)); err != nil {
				return err
			}
		}
	case kindRequest:
		m.Reports, m.Answer = nil, nil
		if m.Request == nil {
			return errors.New("the mesh message is marked as a request, but contains no request")
		}
		return checkRequest(*m.Request)
	case kindAnswer:
		m.Reports, m.Request = nil, nil
		if m.Answer == nil {
			return errors.New("the mesh message is marked as an answer, but contains no answer")
		}
		return checkAnswer(*m.Answer)
	}
	return nil
}

func checkRequest(r arbiter.Request) error {
	return errors.Join(checkText("asking member", r.From, maxName),
		checkText("asked member", r.To, maxName),
		checkText("resource group", r.Claim, maxText),
		checkText("member on whose behalf the request is made", cmp.Or(r.For, "anyone"), maxName),
		checkText("list of members", cmp.Or(r.Members, "none"), maxText),
		checkSpan("duration of the vote", r.Bind),
		checkHas(r.Has),
		checkProposal(r.Proposal))
}

func checkHas(has string) error {
	if len(has) > maxHas || !utf8.ValidString(has) {
		return fmt.Errorf("a resource group's list of addresses and services (%d bytes) must be valid UTF-8 and at most %d bytes "+
			"long", len(has), maxHas)
	}
	return nil
}

func checkAnswer(a arbiter.Answer) error {
	if len(a.Why) > maxWhy {
		return fmt.Errorf("the reason in a mesh answer is %d bytes long, but the limit is %d", len(a.Why), maxWhy)
	}
	return errors.Join(checkText("answering member", a.From, maxName),
		checkText("asking member", a.To, maxName),
		checkText("resource group", a.Claim, maxText),
		checkSpan("duration of the vote", a.Bind), checkSpan("time limit for stopping guarded services", a.GuardLimit),
		checkMembers(a.Members), checkProposal(a.Proposal))
}

// checkProposal checks a proposal against the limits, if there is one, and checkMembers a list of members.
func checkProposal(p *arbiter.Proposal) error {
	switch {
	case p == nil:
		return nil
	case p.Number > maxNumber:
		return fmt.Errorf("a request to change the cluster's members is invalid: its sequence number is %d, but the limit is %d",
			p.Number, uint64(maxNumber))
	}
	return errors.Join(checkText("proposing member", cmp.Or(p.By, "nobody"), maxName), checkMembers(p.Members))
}

func checkMembers(m *arbiter.Members) error {
	switch {
	case m == nil:
		return nil
	case len(m.List) > maxMembers || len(m.Former) > maxMembers:
		return fmt.Errorf("the list of members has %d entries and the previous list had %d, but the limit is %d",
			len(m.List), len(m.Former), maxMembers)
	case m.Epoch > maxNumber:
		return fmt.Errorf("the list of members has the version number (epoch) %d, but the limit is %d", m.Epoch, uint64(maxNumber))
	}
	for _, o := range m.List {
		if err := errors.Join(checkText("member", o.Name, maxName), checkAddr(o.Address)); err != nil {
			return fmt.Errorf("the list of members is invalid: %w", err)
		}
	}
	for _, name := range m.Former {
		if err := checkText("former member", name, maxName); err != nil {
			return err
		}
	}
	return nil
}

// checkSpan checks that a duration can be added to a time.
func checkSpan(what string, d time.Duration) error {
	if d < 0 || d > maxSpan {
		return fmt.Errorf("the %s is %v, but must be between 0 and %v", what, d, maxSpan)
	}
	return nil
}

// checkReport checks a report against the limits.
func checkReport(r arbiter.Report) error {
	if err := errors.Join(checkText("member", r.Node, maxName), checkText("list of members", cmp.Or(r.Members, "none"), maxText)); err != nil {
		return err
	}
	if r.Incarnation > maxNumber || r.Epoch > maxNumber {
		return fmt.Errorf("the status report of %s is invalid: it has the start counter %d and the member list version %d, "+
			"but the limit for each is %d", r.Node, r.Incarnation, r.Epoch, uint64(maxNumber))
	}
	if v := r.Parting.Vote; errors.Join(checkSpan("", v.For), checkSpan("", v.Bind)) != nil {
		return fmt.Errorf("the status report of %s is invalid: the vote that it gives at shutdown has the durations %v and %v, "+
			"but both must be between 0 and %v", r.Node, v.For, v.Bind, maxSpan)
	}
	if len(r.Blocked) > maxWhy {
		return fmt.Errorf("the status report of %s contains a reason that is %d bytes long, but the limit is %d",
			r.Node, len(r.Blocked), maxWhy)
	}
	if len(r.Claims) > maxClaims {
		return fmt.Errorf("the status report of %s lists %d resource groups, but the limit is %d", r.Node, len(r.Claims), maxClaims)
	}
	for _, c := range r.Claims {
		const stopLimit = "time limit for stopping guarded services"
		if err := errors.Join(checkText("resource group", c.Claim, maxText), checkSpan(stopLimit, c.GuardLimit)); err != nil {
			return fmt.Errorf("the status report of %s is invalid: %w", r.Node, err)
		}
		for _, s := range []string{c.State, c.Address} {
			if len(s) > maxText || !utf8.ValidString(s) {
				return fmt.Errorf("in the status report of %s, the state or address %.64q of resource group %s is too long or not "+
					"valid UTF-8", r.Node, s, c.Claim)
			}
		}
		if len(c.Barred) > maxWhy {
			return fmt.Errorf("the status report of %s contains a reason that is %d bytes long, but the limit is %d",
				r.Node, len(c.Barred), maxWhy)
		}
	}
	return nil
}

// checkText checks that a name has 1 to limit bytes of UTF-8. JSON would change other bytes, and then it would
// be another name.
func checkText(what, s string, limit int) error {
	switch {
	case s == "":
		return fmt.Errorf("the name of the %s is empty", what)
	case len(s) > limit:
		return fmt.Errorf("the name of the %s is %d bytes long, but the limit is %d", what, len(s), limit)
	case !utf8.ValidString(s):
		return fmt.Errorf("the name %q of the %s is not valid UTF-8", s, what)
	}
	return nil
}

// cutText shortens s to at most limit bytes without splitting a character, and replaces invalid UTF-8.
func cutText(s string, limit int) string {
	s = strings.ToValidUTF8(s, "?")
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:limit]
}

// outgoing is a message of kindReports without its reports.
type outgoing struct {
	From      string    `json:"from"`
	Base      baseID    `json:"base,omitempty"`
	Yours     *stamp    `json:"yours,omitempty"`
	Lists     []uint64  `json:"lists,omitempty"`
	Patches   bool      `json:"patches,omitempty"`
	Misses    names     `json:"misses,omitempty"`
	Selective bool      `json:"only,omitempty"`
	Bundles   bool      `json:"bundles,omitempty"`
	Loss      loss.Head `json:"loss,omitzero"`
}

// encoded has reports that are encoded once for all peers: whole, and without the claims.
type encoded struct {
	reports      []passedOn
	whole, brief []json.RawMessage // nil: not needed yet
	origins      []names
	own          series // only this member's own report can be a patch
}

func encodeReports(reports []passedOn) encoded {
	e := encoded{reports: reports, whole: make([]json.RawMessage, len(reports)), brief: make([]json.RawMessage, len(reports))}
	for _, r := range reports {
		e.origins = append(e.origins, justOne(r.Node))
	}
	return e
}

// knownLists is what a peer has said of the long lists of claims.
type knownLists struct {
	numbers []uint64
	patches bool
}

// to returns the wanted reports for a peer that knows these lists of claims. It leaves out the peer's own report, and those
// that would need a stream while the peer is busy with another one.
func (e encoded) to(peer string, wanted names, lists knownLists, busy bool) []json.RawMessage {
	var news []json.RawMessage
	for i, r := range e.reports {
		form, known := e.whole, slices.Contains(lists.numbers, r.List)
		switch {
		case r.Node == peer || wanted&e.origins[i] == 0 || r.List != 0 && !known && busy:
			continue
		case r.List != 0 && known:
			form, r.Claims = e.brief, nil
		case lists.patches && r.List == e.own.last:
			r.Patch = e.own.patchFor(lists.numbers)
		}
		if r.Patch != nil { // only for this peer
			r.Claims = nil
			news = append(news, appendJSON(kindReports, r)[1:])
			continue
		}
		if form[i] == nil {
			form[i] = appendJSON(kindReports, r)[1:]
		}
		news = append(news, form[i])
	}
	return news
}

// packReports puts encoded reports into as few messages like out as possible: packets of at most maxPacket bytes
// for UDP, and streams for TCP with the reports that are too long for a packet.
func packReports(out outgoing, reports []json.RawMessage) (packets, streams [][]byte) {
	head := appendJSON(kindReports, out)
	head = append(head[:len(head)-len("}")], `,"reports":[`...)
	var small, big []json.RawMessage
	for _, r := range reports {
		if len(head)+len(r)+len(",")+len(tail) <= maxPacket {
			small = append(small, r)
		} else {
			big = append(big, r)
		}
	}
	return pack(head, small, maxPacket), pack(head, big, maxMessage)
}

// tail ends the list of reports, and the message.
const tail = "]}"

// pack returns messages of at most limit bytes: the head, reports, and the tail. Package json would read each report once more.
func pack(head []byte, reports []json.RawMessage, limit int) (messages [][]byte) {
	for len(reports) > 0 {
		b, n := slices.Concat(head, reports[0]), 1
		for ; n < min(len(reports), maxMembers) && len(b)+len(",")+len(reports[n])+len(tail) <= limit; n++ {
			b = append(append(b, ','), reports[n]...)
		}
		messages, reports = append(messages, append(b, tail...)), reports[n:]
	}
	return messages
}
