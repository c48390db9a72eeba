package s3store_test

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/lab/tinystore"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/s3store"
)

const keyID, secret = "GK0123456789abcdef01234567", "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func open(t *testing.T, b config.Bucket) *s3store.Store {
	t.Helper()
	if b.CredentialsFile == "" {
		b.CredentialsFile = write(t, "keys", "aws_access_key_id = "+keyID+"\naws_secret_access_key = "+secret+"\n")
	}
	s, err := s3store.Open(&b, &net.Dialer{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// tiny returns the URL of a pair in a store with this conduct.
func tiny(t *testing.T, c tinystore.Conduct) string {
	t.Helper()
	return served(t, tinystore.New(t.TempDir(), c, func(tinystore.Request) {}))
}

// served returns the URL of a pair at a server that answers so.
func served(t *testing.T, answer http.Handler) string {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	return server.URL + "/votes/pair"
}

// swaps checks that reads and swaps do what package bucket relies on.
func swaps(t *testing.T, s *s3store.Store) {
	t.Helper()
	do := func(stamp uint64, version string) bucket.Result {
		t.Helper()
		op := bucket.Operation{ID: 1, If: version}
		if stamp != 0 {
			op.Write = &bucket.Record{Node: "n1", Stamp: stamp}
		}
		r := s.Do(t.Context(), op)
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		return r
	}
	if r := do(0, ""); r.Object.Version != "" {
		t.Fatalf("an empty store has %+v", r.Object)
	}
	first := do(1, "").Object.Version
	second := do(2, first).Object.Version
	if first == "" || second == "" || first == second {
		t.Errorf("the versions are %q and %q", first, second)
	}
	if !do(3, first).Conflict || !do(3, "").Conflict {
		t.Error("a swap of another version has no conflict")
	}
	if r := do(0, ""); r.Object.Version != second || r.Object.Record.Stamp != 2 {
		t.Errorf("read %+v, want stamp 2 with the version %s", r.Object, second)
	}
}

func TestReadAndSwap(t *testing.T) {
	swaps(t, open(t, config.Bucket{URL: tiny(t, tinystore.Conduct{})}))
}

func TestRace(t *testing.T) {
	const allWon = "4 of 4 simultaneous conditional writes succeeded"
	for lie, want := range map[tinystore.Lie]string{
		tinystore.Honest: "", tinystore.IgnoresAll: allWon, tinystore.Overwrites: allWon, tinystore.SwapsDeleted: "a deleted object",
	} {
		err := open(t, config.Bucket{URL: tiny(t, tinystore.Conduct{Lie: lie})}).Race(t.Context(), "n1")
		if _, lies := errors.AsType[s3store.Lie](err); want == "" && err != nil || want != "" && (!lies || !strings.Contains(err.Error(), want)) {
			t.Errorf("lie %d: got %v, want %q", lie, err, want)
		}
	}
}

// A refusal is no lie, no conflict and no missing object. The tiny store repeats the keys in its errors.
func TestRefusals(t *testing.T) {
	for want, url := range map[string]string{
		"does not accept the keys": tiny(t, tinystore.Conduct{Status: http.StatusForbidden, Code: "InvalidAccessKeyId"}),
		"access keys has expired":  tiny(t, tinystore.Conduct{Status: http.StatusBadRequest, Code: "ExpiredToken"}),
		"denies access":            tiny(t, tinystore.Conduct{Status: http.StatusForbidden, Code: "AccessDenied"}),
		"no such bucket":           tiny(t, tinystore.Conduct{Status: http.StatusNotFound, Code: "NoSuchBucket"}),
		"is throttling":            tiny(t, tinystore.Conduct{Status: http.StatusServiceUnavailable, Code: "SlowDown"}),
		"status 502":               tiny(t, tinystore.Conduct{Status: http.StatusBadGateway, Code: keyID}),
		"status 404":               served(t, http.NotFoundHandler()),
		"does not answer in time":  tiny(t, tinystore.Conduct{Away: 4 * bucket.Timeout}),
		"connection refused":       "http://" + port.Hold(t, "127.0.0.1").String() + "/votes",
	} {
		s := open(t, config.Bucket{URL: url})
		for _, op := range []bucket.Operation{{ID: 1}, {ID: 2, Write: &bucket.Record{Node: "n1", Stamp: 1}}} {
			r := s.Do(t.Context(), op)
			got, _ := errors.AsType[bucket.Trouble](r.Err)
			if r.Conflict || !strings.Contains(got.Why, want) || got.Next == "" || strings.Contains(got.Why+got.Next, keyID) {
				t.Errorf("operation %d: got %+v, want %q", op.ID, r, want)
			}
		}
	}
}

func TestForeignObject(t *testing.T) {
	s := open(t, config.Bucket{URL: tiny(t, tinystore.Conduct{})})
	if _, err := s.Share(t.Context(), "vote", []byte("<html>"), bucket.ProbeEvery); err != nil {
		t.Fatal(err)
	}
	if r := s.Do(t.Context(), bucket.Operation{ID: 1}); !errors.Is(r.Err, bucket.ErrForeign) {
		t.Errorf("got %+v", r)
	}
}

func TestTheStoreIsVerified(t *testing.T) {
	// Go reads the system's certificates at the first handshake. Under the race detector that can take longer than an operation may.
	if _, err := x509.SystemCertPool(); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewTLSServer(tinystore.New(t.TempDir(), tinystore.Conduct{}, func(tinystore.Request) {}))
	defer server.Close()
	b := config.Bucket{URL: server.URL + "/votes"}
	if r := open(t, b).Do(t.Context(), bucket.Operation{ID: 1}); r.Err == nil || !strings.Contains(r.Err.Error(), "not trusted") {
		t.Errorf("without ca_file: %+v", r)
	}
	b.CAFile = write(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	swaps(t, open(t, b))
}

func TestKeys(t *testing.T) {
	const want = "aws_access_key_id = id\naws_secret_access_key = a/b=\n"
	for _, text := range []string{
		want,
		"\uFEFF[default]\r\naws_access_key_id=id\r\naws_secret_access_key=a/b=",
		"[backup]\naws_access_key_id=x\naws_secret_access_key=y\n[default]\n" + want,
		"[default] # production\naws_access_key_id = id ; balancers\naws_secret_access_key = a/b=\t# renewed\n[test]\naws_access_key_id = x\n",
		"export AWS_ACCESS_KEY_ID='id' # it's ours\r\nexport AWS_SECRET_ACCESS_KEY=a/b=\n  ; aws_session_token = old\n",
		"[votes]\n# aws_access_key_id = old\n" + want,
		"export AWS_ACCESS_KEY_ID='id'\nexport AWS_SECRET_ACCESS_KEY=\"a/b=\"\n",
	} {
		if got, err := s3store.Keys(write(t, "keys", text)); err != nil || string(got) != want {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}
	const signs = "aws_access_key_id = i;d\naws_secret_access_key = made#up\n"
	if got, err := s3store.Keys(write(t, "keys", signs)); err != nil || string(got) != signs {
		t.Errorf("signs inside the keys give %q, %v", got, err)
	}
	if _, err := s3store.Keys(write(t, "keys", keyID+":"+secret)); err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("a file of another form gives %v", err)
	}
}

// FuzzKeys: what was read once reads the same again.
func FuzzKeys(f *testing.F) {
	f.Add("[default]\naws_access_key_id = id\naws_secret_access_key = 'key'\naws_session_token=t\n")
	f.Fuzz(func(t *testing.T, text string) {
		once, err := s3store.Keys(write(t, "keys", text))
		if err != nil {
			return
		}
		if twice, err := s3store.Keys(write(t, "keys", string(once))); err != nil || string(twice) != string(once) {
			t.Errorf("%q becomes %q, %v", once, twice, err)
		}
	})
}

func TestAStoreThatWantsABareETag(t *testing.T) {
	t.Parallel()
	s := open(t, config.Bucket{URL: tiny(t, tinystore.Conduct{Bare: true})})
	if err := s.Race(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	swaps(t, s)
}
