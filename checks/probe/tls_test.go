package probe

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/authority"
)

// TestWrongPasswordThatFits: the old encryption has no checksum except its padding. So one of 256 wrong
// passwords seems to decrypt a key. It is rejected with the same error.
func TestWrongPasswordThatFits(t *testing.T) {
	dir := t.TempDir()
	makeCertificates(t, dir)
	key := filepath.Join(dir, "client-locked.key")
	text, err := os.ReadFile(key)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	for i := range 20000 {
		password := fmt.Sprint("wrong ", i)
		if _, err := x509.DecryptPEMBlock(block, []byte(password)); err != nil { //nolint:staticcheck // existing files use it
			continue
		}
		_, err := certificate(virtual.SSL{Certificate: filepath.Join(dir, "client.pem"), Key: key, Password: password})
		want := "client-locked.key: the key cannot be decrypted: the password is wrong"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("password %q: %v, want %q", password, err, want)
		}
		return
	}
	t.Error("no wrong password fits, of 20000")
}

// TestCertificateOfAnotherKey: the error names both files.
func TestCertificateOfAnotherKey(t *testing.T) {
	dir := t.TempDir()
	makeCertificates(t, dir)
	files := virtual.SSL{Certificate: filepath.Join(dir, "client.pem"), Key: filepath.Join(dir, "server-key.pem")}
	_, err := certificate(files)
	want := fmt.Sprintf("cannot use the certificate %s with key %s: ", files.Certificate, files.Key)
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}

// TestCheckFiles: the check of a configuration finds files with which SSL_GET cannot work, each on its own.
func TestCheckFiles(t *testing.T) {
	ca := authority.New(t, t.TempDir())
	cert, key := ca.Issue(t, "host", &x509.Certificate{})
	old, oldKey := ca.Issue(t, "old", &x509.Certificate{NotAfter: time.Now().Add(-time.Minute)})
	for name, tt := range map[string]struct {
		files virtual.SSL
		want  []string // the beginning of each error
	}{
		"nothing given": {virtual.SSL{}, nil},
		"all well":      {virtual.SSL{CA: ca.File, Certificate: cert, Key: key}, nil},
		"ended":         {virtual.SSL{CA: ca.File, Certificate: old, Key: oldKey}, []string{"certificate: " + old + " expired on "}},
		"no key": {virtual.SSL{Certificate: cert, Key: "/nothing/key"}, []string{
			"cannot read the client certificate's key: open /nothing/key",
		}},
		"none is there": {virtual.SSL{CA: "/nothing/ca", Certificate: "/nothing/cert"}, []string{
			"cannot read the CA file set with ca: open /nothing/ca", "cannot read the client certificate: open /nothing/cert",
		}},
	} {
		found := CheckFiles(tt.files, time.Now())
		if !slices.EqualFunc(found, tt.want, func(err error, want string) bool { return strings.HasPrefix(err.Error(), want) }) {
			t.Errorf("%s: %v, want %q", name, found, tt.want)
		}
	}
}
