package probe

import (
	"bufio"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/config/virtual"
)

// openssl runs OpenSSL's own web server with more options, and with a certificate for 127.0.0.1 that is made with others. It returns its
// address and the certificate.
func openssl(t *testing.T, key, certificateOptions, options string) (netip.AddrPort, string) {
	t.Helper()
	path, file := program(t, "openssl"), filepath.Join(t.TempDir(), "certificate.pem")
	request := "req -x509 -subj /CN=web -addext subjectAltName=IP:127.0.0.1 " + certificateOptions
	if out, err := exec.Command(path, append(strings.Fields(request), "-key", key, "-out", file)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	server := exec.CommandContext(t.Context(), path, append(strings.Fields("s_server -www -accept 127.0.0.1:0 "+options), "-key", key, "-cert", file)...)
	out, err := server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the context has killed it
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if at, is := strings.CutPrefix(lines.Text(), "ACCEPT "); is {
			return netip.MustParseAddrPort(at), file
		}
	}
	t.Fatal("the server does not listen")
	return netip.AddrPort{}, ""
}

// TestOldTLS: a check that verifies nothing takes all that crypto/tls can, and names the remedy for the rest. One that verifies stays
// strict, also after the other has passed in the same process.
func TestOldTLS(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key.pem")
	if out, err := exec.Command(program(t, "openssl"), "genrsa", "-out", key, "2048").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const strict = "with verify_host, the server must support TLS 1.2"
	for _, row := range []struct {
		name, certificate, options string
		unverified, verified       string // part of the reason; empty: success
	}{
		{"modern", "", "", "", ""},
		{"TLS 1.0", "", "-tls1 -cipher AES128-SHA:@SECLEVEL=0", "", strict},
		{"RSA key exchange", "", "-tls1_2 -cipher AES256-GCM-SHA384", "", strict},
		{"CBC with SHA-256", "", "-tls1_2 -cipher ECDHE-RSA-AES128-SHA256", "", strict},
		{"negative serial number", "-set_serial -5", "", "", "negative serial number"},
		{
			"CBC with SHA-384", "", "-tls1_2 -cipher ECDHE-RSA-AES256-SHA384",
			"Enable ECDHE with AES-GCM on the server, or check the server with a MISC_CHECK", strict,
		},
		{"unreadable", "-addext subjectKeyIdentifier=critical,hash", "", "give the server a new one", "failed to parse certificate"},
	} {
		t.Run(row.name, func(t *testing.T) {
			server, certificate := openssl(t, key, row.certificate, row.options)
			page := get(server, virtual.URL{Path: "/"})
			if got := attempt(t, over(page, virtual.TLS{})); got.OK != (row.unverified == "") || !strings.Contains(got.Why, row.unverified) {
				t.Errorf("%+v, want %q", got, row.unverified)
			}
			if row.name == "unreadable" {
				certificate = "" // nor can it be read as an authority
			}
			got := attempt(t, over(page, virtual.TLS{Verify: true, Files: virtual.SSL{CA: certificate}}))
			if got.OK != (row.verified == "") || !strings.Contains(got.Why, row.verified) {
				t.Errorf("with verify_host: %+v, want %q", got, row.verified)
			}
		})
	}
}
