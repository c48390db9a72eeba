package provision

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/lab/tinystore"
	"github.com/solovip/solovip/witness/bucket"
)

func TestHabitsOfAStore(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte("aws_access_key_id = a\naws_secret_access_key = b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, conduct := range map[string]tinystore.Conduct{
		"keeps old versions":           {Versions: true},
		"the object store is too slow": {Away: bucket.Timeout},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(tinystore.New(t.TempDir(), conduct, func(tinystore.Request) {}))
			defer server.Close()
			var said strings.Builder
			err := Host{Out: &said, ErrOut: &said}.TestBucket(t.Context(), &config.Bucket{URL: server.URL + "/votes/pair", CredentialsFile: keys})
			if err != nil {
				said.WriteString(err.Error())
			}
			if !strings.Contains(said.String(), want) || (err == nil) != conduct.Versions {
				t.Errorf("error %v after:\n%s", err, &said)
			}
		})
	}
}
