package settings

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// ID returns the ID of a check: a description and a hash of all its settings. Checks with the same settings have the
// same ID, wherever they are configured. Alpha is not included, because it belongs to the real server.
func ID(c virtual.Checker) lvs.CheckID { return new(namer).id(c) }

// namer makes the IDs of many checks. Most of them differ from the one before only in their target, so it encodes the rest once.
type namer struct {
	known map[string]named // the previous configuration, by the names of virtual servers

	last          virtual.Checker
	before, after []byte // what is hashed for last, around its target
	text          []byte // is used again for each ID
}

// named contains real servers, and the same ones with the IDs of their checks.
type named struct {
	from []virtual.RealServer
	to   []lvs.RealServer
}

// checks returns the checks of the real server at an index if they are those of r, else nil.
func (n named) checks(i int, r *virtual.RealServer) []lvs.Check {
	if i < len(n.from) && slices.EqualFunc(n.from[i].Checkers, r.Checkers, same) {
		return n.to[i].Checks
	}
	return nil
}

// id does the work of ID.
func (n *namer) id(c virtual.Checker) lvs.CheckID {
	rest := c
	rest.Target, rest.Alpha = netip.AddrPort{}, false
	if n.before == nil || !same(rest, n.last) {
		n.last = rest
		n.before, n.after = aroundTarget(rest)
	}
	n.text = append(n.text[:0], n.before...)
	n.text = appendTarget(n.text, c.Target)
	n.text = append(n.text, n.after...)
	sum := sha256.Sum256(n.text)
	return lvs.CheckID(c.Check.Keyword() + " " + about(c) + " #" + hex.EncodeToString(sum[:4]))
}

// aroundTarget returns the text that is hashed for a checker, before and after its target, which has to be empty. The text is the
// keyword, the checker as JSON, and the port of Bind, which JSON omits if there is no address.
func aroundTarget(c virtual.Checker) (before, after []byte) {
	text := fmt.Appendf(nil, "%s %s %d", c.Check.Keyword(), encoded(c), c.Bind.Port())
	const field, empty = `,"Target":`, `""`
	at := bytes.LastIndex(text, []byte(field+empty)) + len(field)
	return text[:at], text[at+len(empty):]
}

// appendTarget appends a target as JSON.
func appendTarget(text []byte, target netip.AddrPort) []byte {
	if target.Addr().Zone() != "" {
		return append(text, encoded(target)...) // a zone may have any character
	}
	return append(target.AppendTo(append(text, '"')), '"')
}

// encoded returns a checker or a part of one as JSON, without positions in the configuration file.
func encoded(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("settings: a checker without a JSON form: " + err.Error())
	}
	return text
}

// same reports whether two checkers have the same settings, wherever they are written.
func same(a, b virtual.Checker) bool {
	x, y := a.Check, b.Check
	a.Check, b.Check, a.Pos = nil, nil, b.Pos
	if a != b {
		return false
	}
	if x, ok := x.(virtual.HTTPCheck); ok {
		y, ok := y.(virtual.HTTPCheck)
		return ok && sameHTTP(x, y)
	}
	return reflect.DeepEqual(x, y)
}

// sameHTTP is same for HTTP_GET and SSL_GET, whose URLs have positions. Its conversions do not compile if a type gets another field.
func sameHTTP(a, b virtual.HTTPCheck) bool {
	type check struct {
		URLs         []virtual.URL
		Version      virtual.HTTPVersion
		FastRecovery bool
		TLS          *virtual.TLS
	}
	type page struct {
		Path, Host, Digest string
		Status             []virtual.StatusRange
		Regex              *virtual.Regex
		Compliant          bool
		Pos                config.Pos
	}
	x, y := check(a), check(b)
	return x.Version == y.Version && x.FastRecovery == y.FastRecovery && (x.TLS == y.TLS || reflect.DeepEqual(x.TLS, y.TLS)) &&
		slices.EqualFunc(x.URLs, y.URLs, func(a, b virtual.URL) bool {
			u, v := page(a), page(b)
			return u.Path == v.Path && u.Host == v.Host && u.Digest == v.Digest && slices.Equal(u.Status, v.Status) &&
				u.Compliant == v.Compliant && (u.Regex == v.Regex || reflect.DeepEqual(u.Regex, v.Regex))
		})
}
