package enrol

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/internal/disk/durable"
)

const (
	// Lasts is how long the certificate of a host is valid.
	Lasts = 365 * 24 * time.Hour
	// renewBefore is how long before its end a certificate is renewed: a witness's host may be away for months.
	renewBefore = Lasts / 2

	authorityLasts = 30 * 365 * 24 * time.Hour

	// early is how long before it was made a certificate is valid. So much may the clock of a new machine be behind: its hardware
	// clock may have another time zone.
	early = 24 * time.Hour
)

// The files of an Authority in its directory.
const (
	authorityCert  = "ca.pem"
	authorityKey   = "ca-key.pem"
	invitationFile = "invitation.json"
)

// Authority is the certificate authority of one cluster.
type Authority struct {
	dir  string
	cert *x509.Certificate
	key  crypto.Signer
	pem  []byte // of cert
}

// NewAuthority creates an authority for the cluster, with its files in the new directory dir.
func NewAuthority(dir, cluster string, now time.Time) (*Authority, error) {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the certificate authority's directory: %w", err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("cannot create the certificate authority's key: %w", err)
	}
	cert := &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{CommonName: "solovip " + cluster}, NotBefore: now.Add(-early), NotAfter: now.Add(authorityLasts),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cannot create the certificate authority: %w", err)
	}
	keyText, err := keyPEM(key)
	if err != nil {
		return nil, err
	}
	for name, text := range map[string][]byte{authorityCert: certPEM(der), authorityKey: keyText} {
		if err := durable.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return nil, fmt.Errorf("cannot store the certificate authority: %w", err)
		}
	}
	return OpenAuthority(dir)
}

// OpenAuthority reads an authority that NewAuthority has made. The error is fs.ErrNotExist if there is none.
func OpenAuthority(dir string) (*Authority, error) {
	text, err := os.ReadFile(filepath.Join(dir, authorityCert))
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificate authority: %w", err)
	}
	keyText, err := os.ReadFile(filepath.Join(dir, authorityKey))
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificate authority's key: %w", err)
	}
	pair, err := parsePair(text, keyText)
	if err != nil {
		return nil, fmt.Errorf("the certificate authority in %s is damaged: %w", dir, err)
	}
	return &Authority{dir: dir, cert: pair.Leaf, key: pair.PrivateKey.(crypto.Signer), pem: text}, nil
}

// Exists reports whether there is an authority in dir.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, authorityCert))
	return !errors.Is(err, fs.ErrNotExist)
}

// Certificate returns the authority's certificate as PEM text.
func (a *Authority) Certificate() []byte { return a.pem }

// Sign returns a certificate as PEM text that binds the public key to the host, as a server and as a client.
func (a *Authority) Sign(public crypto.PublicKey, name string, addr netip.Addr, now time.Time) ([]byte, error) {
	return a.sign(public, hostTemplate(name, addr, now))
}

func hostTemplate(name string, addr netip.Addr, now time.Time) *x509.Certificate {
	return &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-early), NotAfter: now.Add(Lasts),
		IPAddresses: []net.IP{addr.AsSlice()}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

func (a *Authority) sign(public crypto.PublicKey, cert *x509.Certificate) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, cert, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("cannot sign a certificate for %s: %w", cert.Subject.CommonName, err)
	}
	return certPEM(der), nil
}

// Issue returns a certificate for a host, with a new key, both as PEM text.
func (a *Authority) Issue(name string, addr netip.Addr, now time.Time) (cert, key []byte, err error) {
	private, key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	cert, err = a.Sign(private.Public(), name, addr, now)
	return cert, key, err
}

func certPEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
