package stories_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// openAPI returns the paths in docs/openapi.json: method -> path -> status -> schema of the answer; empty: it is text.
func openAPI(t *testing.T) map[string]map[string]map[string]string {
	t.Helper()
	text, err := os.ReadFile("../../docs/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Paths map[string]map[string]struct {
			Responses map[string]struct {
				Content map[string]struct {
					Schema json.RawMessage `json:"schema"`
				} `json:"content"`
			} `json:"responses"`
		} `json:"paths"`
	}
	if err := json.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	all := map[string]map[string]map[string]string{"get": {}, "post": {}}
	for path, methods := range doc.Paths {
		for method, operation := range methods {
			all[method][path] = map[string]string{}
			for status, r := range operation.Responses {
				all[method][path][status] = string(r.Content["application/json"].Schema)
			}
		}
	}
	return all
}

// TestAPI asks a node and a witness everything that docs/openapi.json has, on TCP, and holds each answer against it.
func TestAPI(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "curl")
	b := newBench(t, "10.98.0")
	key, ca := b.meshKey(), authority.New(t, t.TempDir())
	n1, w1 := b.machine("n1", 11), b.machine("w1", 13)
	conf := func(m *machine) string {
		return m.metrics(ca, key, fmt.Sprintf("api {\n  read_token_file %s\n  ca_file %s\n  write_names n1\n}\n", m.write("token", "a-token-for-reading", 0o600), ca.File))
	}
	w1.witness(conf(w1))
	n1.solovip(conf(n1))

	// ask returns the status code and the body.
	ask := func(m, from *machine, path string, options ...string) (code, body string) {
		t.Helper()
		args := []string{"netns", "exec", b.ns(from.name), "curl", "-s", "-m", "5", "--cacert", ca.File, "-w", "\n%{http_code}", fmt.Sprintf("https://%s:9651%s", m.addr, path)}
		out, err := exec.Command("ip", append(args, options...)...).Output()
		at := strings.LastIndexByte(string(out), '\n')
		if err != nil || at < 0 {
			return "", fmt.Sprint(err)
		}
		return string(out[at+1:]), string(out[:at])
	}
	reads := []string{"-H", "Authorization: Bearer a-token-for-reading"}
	commands := []string{"--cert", ca.Dir + "/n1.pem", "--key", ca.Dir + "/n1-key.pem"}
	b.await(30*time.Second, "n1 holds, and the API says so", func() bool {
		code, body := ask(n1, w1, "/v1/holder/VI_1", reads...)
		return code == "200" && strings.HasPrefix(body, "n1 holds VI_1")
	}, n1)
	b.await(await.Patience, "the worker for virtual servers and the witness's API answer", func() bool {
		worker, _ := ask(n1, w1, "/v1/lvs", reads...)
		witness, _ := ask(w1, n1, "/v1/witness/explain", reads...)
		return worker == "200" && witness == "200"
	}, n1, w1)
	answered := map[string]bool{}
	doc := openAPI(t)
	for path, schemas := range doc["get"] {
		for _, m := range []*machine{n1, w1} {
			code, body := ask(m, n1, strings.ReplaceAll(path, "{claim}", "VI_1"), reads...)
			schema, known := schemas[code]
			switch {
			case !known && code != "404": // what only the other daemon offers
				t.Errorf("GET %s of %s: status %s is not in the document: %s", path, m.name, code, body)
			case schema != "":
				conforms(t, m.name+" "+path, schema, body)
			}
			answered[path] = answered[path] || code == "200"
		}
		if !answered[path] {
			t.Errorf("GET %s: no daemon answers it", path)
		}
	}
	for path, schemas := range doc["post"] {
		if code, body := ask(n1, w1, path, append(reads, "-d", "{}")...); code != "403" {
			t.Errorf("POST %s with a token for reading: %s %s", path, code, body)
		}
		// An empty command names no claim and no member, so most are refused.
		code, body := ask(n1, w1, path, append(commands, "-d", "{}")...)
		if schemas[code] == "" {
			t.Errorf("POST %s: status %s is not in the document: %s", path, code, body)
			continue
		}
		conforms(t, "POST "+path, schemas[code], body)
	}
	if !n1.has("10.98.0.100", "") {
		t.Errorf("n1 has let go of the address:\n%s", n1.tail())
	}
}
