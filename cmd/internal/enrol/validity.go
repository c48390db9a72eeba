package enrol

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// Validity returns from when and until when a certificate, given as PEM text, is valid.
func Validity(cert []byte) (from, until time.Time, err error) {
	c, err := parseCert(cert)
	if err != nil {
		return from, until, err
	}
	return c.NotBefore, c.NotAfter, nil
}

// Renew returns another certificate for the same key, name and address, as PEM text. It is for the host that has the authority, and
// unlike the service it needs no valid certificate.
func (a *Authority) Renew(id Identity, now time.Time) ([]byte, error) {
	return a.Readdress(id, netip.Addr{}, now)
}

// Readdress is Renew for a host that has moved to addr; zero: it has not. The certificate is valid for the former address too, until
// its next renewal, because the other members move over one by one.
func (a *Authority) Readdress(id Identity, addr netip.Addr, now time.Time) ([]byte, error) {
	pair, err := parsePair(id.Cert, id.Key)
	if err != nil {
		return nil, fmt.Errorf("the certificate of this host cannot be used: %w", err)
	}
	c, err := parseCert(id.Cert)
	if err != nil {
		return nil, err
	}
	if c.CheckSignatureFrom(a.cert) != nil || len(c.IPAddresses) == 0 {
		return nil, errors.New("this host's certificate was not signed by the CA that this host keeps")
	}
	former, _ := netip.AddrFromSlice(c.IPAddresses[0])
	next := renewal(c, cmp.Or(addr, former.Unmap()), now)
	if addr.IsValid() {
		next.IPAddresses = append(next.IPAddresses, c.IPAddresses[0])
	}
	return a.sign(pair.PrivateKey.(crypto.Signer).Public(), next)
}

// renewal returns the template of the certificate that replaces another one. It is valid whenever that was, because the clock may be
// wrong: a valid certificate must not give way to one from the future or the past.
func renewal(former *x509.Certificate, addr netip.Addr, now time.Time) *x509.Certificate {
	next := hostTemplate(former.Subject.CommonName, addr, now)
	if former.NotBefore.Before(next.NotBefore) {
		next.NotBefore = former.NotBefore
	}
	if former.NotAfter.After(next.NotAfter) {
		next.NotAfter = former.NotAfter
	}
	return next
}
