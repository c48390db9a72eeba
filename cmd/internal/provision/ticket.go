package provision

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/internal/disk/format"
)

// Ticket is the join token of a pair with a bucket. Such a pair has no witness that could answer a join, so what the nodes need is stored
// in the bucket as an encrypted invitation. The ticket has a signed URL of that object, and the key to decrypt it. The store rejects the
// URL after tokenLifetime, and never sees the key.
type Ticket struct {
	url string
	key [32]byte
}

// ticketPrefix distinguishes a Ticket from the join token of a witness.
const ticketPrefix = "bucket/"

// invitation is what each node of a pair receives when it joins.
type invitation struct {
	Conf        []byte        `json:"conf"`
	MeshKey     []byte        `json:"mesh_key"`
	Credentials []byte        `json:"credentials"`
	CA          []byte        `json:"ca,omitempty"` // the CA that has signed the store's certificate
	Preset      preset.Preset `json:"preset,omitzero"`
}

// String returns the ticket as the text that an operator copies.
func (t Ticket) String() string {
	encode := base64.RawURLEncoding.EncodeToString
	return ticketPrefix + encode([]byte(t.url)) + "/" + encode(t.key[:])
}

// ParseTicket parses the output of [Ticket.String]. It returns nil and no error if the text is a different kind of token. An error never
// quotes the text, because that is a secret.
func ParseTicket(text string) (*Ticket, error) {
	rest, is := strings.CutPrefix(strings.TrimSpace(text), ticketPrefix)
	if !is {
		return nil, nil //nolint:nilnil // it may be another token
	}
	first, second, _ := strings.Cut(rest, "/")
	at, urlErr := base64.RawURLEncoding.DecodeString(first)
	key, keyErr := base64.RawURLEncoding.DecodeString(second)
	t := &Ticket{url: string(at)}
	if urlErr != nil || keyErr != nil || len(key) != len(t.key) {
		return nil, errors.New("the join token is incomplete: copy the whole line")
	}
	copy(t.key[:], key)
	return t, nil
}

func (t Ticket) cipher() (cipher.AEAD, error) {
	block, err := aes.NewCipher(t.key[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// newTicket returns a ticket with a new key.
func newTicket() (t Ticket) {
	_, _ = rand.Read(t.key[:]) // rand.Read never fails
	return t
}

// seal encrypts the invitation with the ticket's key.
func (t Ticket) seal(i invitation) ([]byte, error) {
	box, err := t.cipher()
	if err != nil {
		return nil, err
	}
	text, err := format.Encode(i, format.Current, nil)
	return box.Seal(nil, nil, text, nil), err //nolint:gosec // it draws the nonce itself
}

// anotherTicket is the remedy for a ticket that no longer works.
const anotherTicket = "run `solovip invite` on a node that has joined to get a new token; " +
	"if no node has joined, run `solovip init` again"

// redeem fetches and decrypts the invitation.
func (t Ticket) redeem(ctx context.Context) (i invitation, err error) {
	sealed, err := t.fetch(ctx)
	if err != nil {
		return i, err
	}
	box, err := t.cipher()
	if err != nil {
		return i, err
	}
	text, err := box.Open(nil, nil, sealed, nil)
	if err != nil {
		return i, errors.New("the join token is not the latest one: " + anotherTicket)
	}
	if err := format.Decode(text, &i); err != nil {
		return i, fmt.Errorf("cannot read the cluster's configuration that was stored in the bucket for this join token: %w", err)
	}
	return i, nil
}

func (t Ticket) fetch(ctx context.Context) ([]byte, error) {
	const maxInvitation, within = 1 << 20, 20 * time.Second
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.url, nil)
	if err != nil {
		return nil, errors.New("the join token is damaged: copy the whole line")
	}
	// The store's certificate cannot be verified yet, because its CA arrives with the invitation. That is safe, because only somebody with
	// the ticket's key can have encrypted an invitation that decrypts correctly.
	unverified := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true} //nolint:gosec // see above
	client := http.Client{Timeout: within, Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: unverified, DisableKeepAlives: true,
		DialContext: memberDialer(netip.Addr{}, nil).DialContext,
	}}
	answer, err := client.Do(request)
	if quoting, is := errors.AsType[*url.Error](err); is {
		err = quoting.Err // drop the URL from the error, because it is part of the secret token
	}
	if err != nil {
		return nil, fmt.Errorf("the object store at %s cannot be reached from here: %w", request.URL.Host, err)
	}
	defer func() { _ = answer.Body.Close() }() // the body was only read
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the object store rejected the join token with status %d (tokens expire after an hour): %s",
			answer.StatusCode, anotherTicket)
	}
	return io.ReadAll(io.LimitReader(answer.Body, maxInvitation))
}
