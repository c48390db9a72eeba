package probe

import (
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
)

// offerAll makes a client offer every version and cipher that crypto/tls has. It is for checks that verify nothing: they have
// no secret to keep and nobody to trust, and only ask whether the server answers.
func offerAll(cfg *tls.Config) {
	cfg.MinVersion, cfg.Renegotiation = tls.VersionTLS10, tls.RenegotiateFreelyAsClient
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		cfg.CipherSuites = append(cfg.CipherSuites, suite.ID)
	}
}

// negativeSerial is in the error for a certificate with such a serial number, which old tools made by chance. Package tls passes
// on only the text.
const negativeSerial = "x509: negative serial number"

// readNegativeSerials makes crypto/x509 read such certificates. Go has that switch only for a whole process, so it is not built into
// the program: it is set when a check that verifies nothing meets one. The process that runs checks does not talk to the witness or
// the bucket and does not serve the API, and [verify] refuses such a certificate by itself.
var readNegativeSerials = sync.OnceValue(func() error { //nolint:gochecknoglobals // so is the switch
	return os.Setenv("GODEBUG", strings.TrimPrefix(os.Getenv("GODEBUG")+",x509negativeserial=1", ","))
})

// mended reports whether the cause of an error is gone now, for a check that verifies nothing.
func mended(err error) bool {
	return strings.Contains(err.Error(), negativeSerial) && readNegativeSerials() == nil
}

// withRemedy adds to the error of a handshake what to do, if a server that works may be the cause.
func withRemedy(err error, verifies bool) error {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(err.Error(), part) })
	}
	const otherwise = "or check the server with a MISC_CHECK that runs curl -k"
	switch nothingShared := has("handshake failure", "insufficient security", "protocol version", "unconfigured cipher", "unsupported curve"); {
	case nothingShared && verifies:
		return fmt.Errorf("%w: with verify_host, the server must support TLS 1.2 or later with ECDHE; "+
			"the server may also require a client certificate", err)
	case nothingShared:
		return fmt.Errorf("%w: either the server requires a client certificate, or it only offers algorithms that solovip does not "+
			"support, such as DHE, CBC with SHA-384 or a brainpool curve. Enable ECDHE with AES-GCM on the server, %s", err, otherwise)
	case !verifies && has("failed to parse certificate", "unsupported type of public key", "unsupported public key", "keys are insecure"):
		return fmt.Errorf("%w: solovip cannot read this certificate: give the server a new one with a plain RSA or ECDSA key, %s", err, otherwise)
	}
	return err
}
