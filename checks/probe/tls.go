package probe

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/solovip/solovip/config/virtual"
)

// secure starts TLS on a connection with the settings of SSL_GET.
func secure(ctx context.Context, conn net.Conn, c virtual.Checker, check virtual.HTTPCheck, u virtual.URL) (*tls.Conn, error) {
	want := check.TLS
	vhost := u.Host
	if h, _, err := net.SplitHostPort(vhost); err == nil {
		vhost = h
	}
	name := cmp.Or(want.ServerName, vhost)
	cfg := &tls.Config{
		// By default the certificate is not verified, as in keepalived. With verify_host it is verified below.
		InsecureSkipVerify: true, //nolint:gosec // see the line above
	}
	if want.SNI {
		cfg.ServerName = name
	}
	if check.Version == virtual.HTTP2 {
		cfg.NextProtos = []string{"h2"} // it forbids the old ciphers: RFC 9113, section 9.2
	} else if !want.Verify {
		offerAll(cfg)
	}
	if want.Files.Certificate != "" {
		pair, err := certificate(want.Files)
		if err != nil {
			return nil, err
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	if want.Verify {
		roots, err := authorities(want.Files.CA)
		if err != nil {
			return nil, err
		}
		if want.VerifyName != "" {
			name = want.VerifyName
		}
		name = cmp.Or(name, c.Target.Addr().String())
		cfg.VerifyConnection = func(state tls.ConnectionState) error { return verify(state, roots, name) }
	}
	secured := tls.Client(conn, cfg)
	return secured, secured.HandshakeContext(ctx)
}

// verify returns an error if the other side's certificate is not valid for name.
func verify(state tls.ConnectionState, roots *x509.CertPool, name string) error {
	o := x509.VerifyOptions{Roots: roots, DNSName: name, Intermediates: x509.NewCertPool()}
	for _, c := range state.PeerCertificates[1:] {
		o.Intermediates.AddCert(c)
	}
	if slices.ContainsFunc(state.PeerCertificates, func(c *x509.Certificate) bool { return c.SerialNumber.Sign() < 0 }) {
		return errors.New(negativeSerial) // see readNegativeSerials
	}
	_, err := state.PeerCertificates[0].Verify(o)
	return err
}

// CheckFiles returns an error for each certificate file because of which SSL_GET would fail at that time.
func CheckFiles(files virtual.SSL, now time.Time) []error {
	var found []error
	if _, err := authorities(files.CA); err != nil {
		found = append(found, fmt.Errorf("%w: SSL_GET checks fail", err))
	}
	if files.Certificate == "" {
		return found
	}
	switch pair, err := certificate(files); {
	case err != nil:
		found = append(found, fmt.Errorf("%w: SSL_GET checks fail", err))
	case now.After(pair.Leaf.NotAfter):
		found = append(found, fmt.Errorf("certificate: %s expired on %s: SSL_GET checks will fail for servers that require a "+
			"client certificate", files.Certificate, pair.Leaf.NotAfter.UTC().Format(time.DateOnly)))
	}
	return found
}

// authorities returns the certificate authorities in a file. Without a file it returns nil,
// which means those of the system.
func authorities(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil //nolint:nilnil // see the comment above
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the CA file set with ca: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("there is no certificate in the CA file %s", file)
	}
	return pool, nil
}

// certificate returns our certificate with its key, which may be in the same file.
func certificate(files virtual.SSL) (tls.Certificate, error) {
	files.Key = cmp.Or(files.Key, files.Certificate)
	chain, err := os.ReadFile(files.Certificate)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot read the client certificate: %w", err)
	}
	key, err := os.ReadFile(files.Key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot read the client certificate's key: %w", err)
	}
	if key, err = unlock(key, files.Password); err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot use the key %s: %w", files.Key, err)
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot use the certificate %s with key %s: %w", files.Certificate, files.Key, err)
	}
	return pair, nil
}

// unlock decrypts the keys in a PEM file that use the old encryption, which is marked in the PEM headers.
func unlock(text []byte, password string) ([]byte, error) {
	var out []byte
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return out, nil
		}
		switch {
		case block.Type == "ENCRYPTED PRIVATE KEY":
			return nil, errors.New("the key is encrypted in PKCS #8 format, which is not supported: convert it with openssl rsa " +
				"-aes256 -traditional, or store it without a password")
		case x509.IsEncryptedPEMBlock(block): //nolint:staticcheck // weak, but existing files use it
			der, err := x509.DecryptPEMBlock(block, []byte(password)) //nolint:staticcheck // as above
			if err != nil || !isKey(der) {                            // a wrong password seems to fit in one of 256 cases
				return nil, errors.New("the key cannot be decrypted: the password is wrong, or the file is damaged")
			}
			block = &pem.Block{Type: block.Type, Bytes: der}
		}
		out = append(out, pem.EncodeToMemory(block)...)
	}
}

// isKey reports whether der is a private key in one of the formats that TLS accepts.
func isKey(der []byte) bool {
	_, pkcs1 := x509.ParsePKCS1PrivateKey(der)
	_, pkcs8 := x509.ParsePKCS8PrivateKey(der)
	_, sec1 := x509.ParseECPrivateKey(der)
	return pkcs1 == nil || pkcs8 == nil || sec1 == nil
}

// alertError is a handshake that the server has refused.
type alertError struct{ error }

func (e alertError) Unwrap() error { return e.error }

// handshakeError words an error of secure.
func handshakeError(target netip.AddrPort, err error, verifies bool) error {
	worded := fmt.Errorf("cannot negotiate TLS with %s: %w", target, withRemedy(bare(err), verifies))
	op, ofNetwork := errors.AsType[*net.OpError](err)
	if ofNetwork && op.Op == "remote error" { // package tls has no other mark for an alert
		return alertError{worded}
	}
	return worded
}
