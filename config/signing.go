package config

import (
	"strconv"
	"time"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp"
)

// signing is an instance's auth_hmac as it is written. Instance.Signing has the values.
type signing struct {
	block  syntax.Word
	mode   syntax.Word    // zero: not given
	active syntax.Word    // the value of active_key; zero: not given
	given  map[uint8]bool // the numbers of the keys, usable or not
	broken bool           // an error was reported
}

// The limits of time_window, and the least that it is by default.
const (
	narrowestWindow = 1
	usualWindow     = 5 * time.Second
	widestWindow    = 300
)

// maxSigned6 is maxAdvertised6 with room for the signature.
const maxSigned6 = 88

// readSigning reads auth_hmac.
func (l *loader) readSigning(d *draft, block *syntax.Node) {
	if d.Signing == nil {
		d.Signing, d.signing = &vrrp.Signing{Keys: map[uint8]vrrp.Key{}}, signing{block: block.Head(), given: map[uint8]bool{}}
	}
	for _, n := range l.Good(block) {
		switch w := n.Args()[0]; n.Keyword() {
		case "key":
			l.readKey(d, n)
		case "active_key":
			number, ok := l.keyNumber(w)
			d.signing.active, d.Signing.Active, d.signing.broken = w, number, d.signing.broken || !ok
		case "mode":
			mode, known := map[string]vrrp.SigningMode{"enforce": vrrp.Enforce, "permissive": vrrp.Permissive, "receive-only": vrrp.ReceiveOnly}[w.Text]
			if d.signing.mode, d.Signing.Mode = w, mode; !known {
				l.Warn(w, "use enforce, permissive or receive-only", "unknown mode %s: enforce is used", quote(w.Text))
			}
		case "anti_replay":
			if d.Signing.Monotonic = w.Text == "monotonic"; !d.Signing.Monotonic && w.Text != "time" {
				l.Warn(w, "use time or monotonic", "unknown value %s for anti_replay: anti_replay time is used", quote(w.Text))
			}
		case "time_window":
			if v, ok := l.Number(Warning, n.Keyword(), w, narrowestWindow, widestWindow, "it is ignored"); ok {
				d.Signing.Window = time.Duration(v) * time.Second
			}
		}
	}
}

// keyNumber reads the number of a key. Its finding does not quote the word, which may be the key.
func (l *loader) keyNumber(w syntax.Word) (uint8, bool) {
	number, err := strconv.ParseUint(w.Text, 10, 8)
	if err != nil || number == 0 {
		l.Fail(w, "put the key's number right after the keyword, and use the same number on all nodes",
			"this is not a valid key number: keys are numbered from 1 to 255")
		return 0, false
	}
	return uint8(number), true
}

// readKey reads a line with a key. Even one that does not sign has to be usable: another node may sign with it.
func (l *loader) readKey(d *draft, n *syntax.Node) {
	args := n.Args()
	number, ok := l.keyNumber(args[0])
	switch {
	case !ok:
	case d.signing.given[number]:
		l.Advise(args[0], "give each key a number of its own", "key %d is given twice: the first one is used, as in keepalived", number)
	case len(args) == 1:
		ok = false
		l.Fail(n.Behind(), keyRemedy, "key %d has no value", number)
	default:
		if len(args) > 2 {
			l.Advise(args[2], "put a key with spaces in double quotes",
				"key %d must be one word: the text after the first word is ignored", number)
		}
		d.Signing.Keys[number], ok = l.key(number, args[1])
	}
	d.signing.given[number], d.signing.broken = true, d.signing.broken || !ok
}

// dropAuthentication removes the authentication of an instance with auth_hmac, before anything depends on it.
func (l *loader) dropAuthentication(d *draft) {
	if d.Signing != nil && !d.auth.Pos.IsZero() {
		l.Advise(d.auth, "remove the block on all nodes", "authentication is ignored when auth_hmac is used, as in keepalived")
		d.auth = syntax.Word{}
	}
}

// finishSigning completes auth_hmac. After an error Active is 0, and the instance is left out: if it ran without a key it would not
// hear the master, and hold the addresses beside it.
func (l *loader) finishSigning(d *draft) {
	s := d.Signing
	if s == nil {
		return
	}
	switch {
	case d.signing.broken:
		s.Active = 0
	case s.Active == 0:
		l.Fail(d.signing.block, "set active_key to the number of the key that should sign adverts",
			"auth_hmac has no active_key, so keepalived would neither sign nor verify adverts")
	case !d.signing.given[s.Active]:
		l.Fail(d.signing.active, "set active_key to the number of a key in this block",
			"there is no key %d: keepalived would neither sign nor verify adverts", s.Active)
		s.Active = 0
	}
	if d.Strict && s.Mode != vrrp.Enforce {
		s.Mode = vrrp.Enforce
		l.Advise(d.signing.mode, "remove either this line or vrrp_strict",
			"vrrp_strict does not allow mode %s: enforce is used", d.signing.mode.Text)
	}
	if s.Window == 0 {
		s.Window = min(max(3*d.AdvertInt.Truncate(time.Second), usualWindow), widestWindow*time.Second)
	}
	s.Peers = d.UnicastPeers
	if d.family.Is6() && len(d.Addresses) > maxSigned6 {
		l.Advise(d.signing.block,
			"move the extra addresses to virtual_ipaddress_excluded on all nodes, so that every node advertises the same addresses",
			"with auth_hmac an advert has room for %d IPv6 addresses: any further addresses are held but not advertised", maxSigned6)
	}
}
