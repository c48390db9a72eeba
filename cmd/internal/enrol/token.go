package enrol

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
)

// Token lets a host join. It is secret until it ends.
type Token struct {
	Server      netip.AddrPort    // of the Service
	Fingerprint [sha256.Size]byte // of the authority's certificate
	Secret      [16]byte
}

// String returns the token as an operator copies it: ADDRESS:PORT/FINGERPRINT/SECRET.
func (t Token) String() string {
	encode := base64.RawURLEncoding.EncodeToString
	return t.Server.String() + "/" + encode(t.Fingerprint[:]) + "/" + encode(t.Secret[:])
}

// ParseToken reads what String has written. A token of a later format begins with format=N and a slash. The error does not repeat the token.
func ParseToken(text string) (Token, error) {
	var t Token
	parts := strings.Split(strings.TrimSpace(text), "/")
	if version, numbered := strings.CutPrefix(parts[0], "format="); numbered {
		if _, err := format.Parse(version); err != nil {
			return t, fmt.Errorf("cannot read the join token: %w", err)
		}
		parts = parts[1:]
	}
	if len(parts) != 3 {
		return t, errors.New("this is not a join token: copy the whole `solovip join` command that init or invite printed")
	}
	var err error
	if t.Server, err = netip.ParseAddrPort(parts[0]); err != nil {
		return t, fmt.Errorf("the join token does not begin with an address and a port: %w", err)
	}
	for i, to := range [][]byte{t.Fingerprint[:], t.Secret[:]} {
		b, err := base64.RawURLEncoding.DecodeString(parts[i+1])
		if err != nil || len(b) != len(to) {
			return t, errors.New("the join token is incomplete: copy the whole line")
		}
		copy(to, b)
	}
	return t, nil
}

// invitation is what the service knows of the present token. There is one at a time.
type invitation struct {
	Hash  []byte    `json:"hash"` // SHA-256 of the secret
	Until time.Time `json:"until"`
	// Guests are those who were invited by their address, and when. The next token takes over those whose own would still be valid.
	Guests map[netip.Addr]time.Time `json:"invited,omitempty"`
}

// Invite returns a new token, and ends the former one. It is valid from now on for the given time. guests are hosts that do not belong to a
// cluster yet.
func (a *Authority) Invite(server netip.AddrPort, now time.Time, lasts time.Duration, guests ...netip.Addr) (Token, error) {
	t := Token{Server: server, Fingerprint: sha256.Sum256(a.cert.Raw)}
	if _, err := rand.Read(t.Secret[:]); err != nil {
		return t, fmt.Errorf("cannot generate a join token: %w", err)
	}
	hash := sha256.Sum256(t.Secret[:])
	next := invitation{hash[:], now.Add(lasts), map[netip.Addr]time.Time{}}
	former, _ := a.invitation() // one that cannot be read has no guests
	for addr, at := range former.Guests {
		if now.Before(former.Until) && now.Sub(at) < lasts {
			next.Guests[addr] = at
		}
	}
	for _, addr := range guests {
		next.Guests[addr] = now
	}
	if err := durable.WriteJSON(filepath.Join(a.dir, invitationFile), next, 0o600); err != nil {
		return t, fmt.Errorf("cannot store the record of the new join token: %w", err)
	}
	return t, nil
}

// Withdraw ends the present token, and with it the time of the guests. It reports whether there was one.
func (a *Authority) Withdraw(now time.Time) (bool, error) {
	if i, _ := a.invitation(); !now.Before(i.Until) { // one that cannot be read lets nobody join
		return false, nil
	}
	if err := os.Remove(filepath.Join(a.dir, invitationFile)); err != nil {
		return false, fmt.Errorf("cannot revoke the join token: %w", err)
	}
	return true, nil
}

// Guests returns the guests that can join now, sorted. left says when hosts stopped being members: that ends an earlier invitation.
func (a *Authority) Guests(now time.Time, left map[netip.Addr]time.Time) []netip.Addr {
	i, err := a.invitation()
	if err != nil || !now.Before(i.Until) {
		return nil
	}
	maps.DeleteFunc(i.Guests, func(addr netip.Addr, invited time.Time) bool { return left[addr].After(invited) })
	return slices.SortedFunc(maps.Keys(i.Guests), netip.Addr.Compare)
}

// invitation returns the present one, which may have ended.
func (a *Authority) invitation() (i invitation, err error) {
	text, err := os.ReadFile(filepath.Join(a.dir, invitationFile))
	if errors.Is(err, fs.ErrNotExist) {
		return i, errors.New("no join token is currently valid: run `solovip invite` on the witness to get a join token")
	}
	if err != nil {
		return i, fmt.Errorf("cannot read the stored record of the join token: %w", err)
	}
	switch err := format.Decode(text, &i); {
	case format.Refused(err):
		return i, fmt.Errorf("cannot read the stored record of the join token: %w", err)
	case err != nil:
		return i, fmt.Errorf("the stored record of the join token is damaged; "+
			"run `solovip invite` on the witness to get a new join token: %w", err)
	}
	return i, nil
}

// invited returns an error unless the secret is that of the present token.
func (a *Authority) invited(secret []byte, now time.Time) error {
	i, err := a.invitation()
	if err != nil {
		return err
	}
	hash := sha256.Sum256(secret)
	switch {
	case subtle.ConstantTimeCompare(hash[:], i.Hash) != 1:
		return errors.New("the join token is not the latest one: run `solovip invite` on the host that issued it to get a new one")
	case !now.Before(i.Until):
		return errors.New("the join token has expired: run `solovip invite` on the host that issued it to get a new one")
	}
	return nil
}
