package deploy_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const incident = "edge: DOWN\nweb on lb01: nginx.service does not run: \"exit status 1\" \\ $(reboot)\n  next: systemctl status nginx.service"

// TestWebhookAlert: the chat gets the text as it is, signed with the secret, and a refusal makes solovip try again.
func TestWebhookAlert(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	answer := http.StatusOK
	var body []byte
	var signature string
	chat := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ = io.ReadAll(r.Body)
		signature = r.Header.Get("X-Solovip-Signature")
		w.WriteHeader(answer)
	}))
	defer chat.Close()
	post := func() error {
		cmd := exec.CommandContext(t.Context(), "alerts/webhook.sh", chat.URL, secret)
		cmd.Env = append(os.Environ(), "SOLOVIP_TEXT="+incident, "SOLOVIP_VERDICT=down")
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		return err
	}
	if err := post(); err != nil {
		t.Fatal(err)
	}
	var got struct{ Text string }
	if err := json.Unmarshal(body, &got); err != nil || got.Text != incident {
		t.Errorf("the chat got %s (%v)", body, err)
	}
	mac := hmac.New(sha256.New, []byte("s3cret"))
	mac.Write(body)
	if want := hex.EncodeToString(mac.Sum(nil)); signature != want {
		t.Errorf("signature %s, want %s", signature, want)
	}
	for _, answer = range []int{http.StatusInternalServerError, http.StatusPermanentRedirect} {
		if post() == nil {
			t.Errorf("the chat has answered %d, and the script reports success", answer)
		}
	}
}

// TestPagerDutyAlert: whoever is on call is called once for each verdict, even if several members tell it, and the end resolves all.
func TestPagerDutyAlert(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("k3y\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var calls []string
	open := map[string]bool{}
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got struct {
			Key     string `json:"routing_key"`
			Action  string `json:"event_action"`
			Same    string `json:"dedup_key"`
			Payload struct{ Summary, Source, Severity string }
		}
		switch err := json.NewDecoder(r.Body).Decode(&got); {
		case err != nil || got.Key != "k3y":
			w.WriteHeader(http.StatusBadRequest)
		case got.Action == "resolve":
			delete(open, got.Same)
		case !open[got.Same]:
			open[got.Same], calls = true, append(calls, got.Payload.Source+" "+got.Payload.Severity+" "+got.Payload.Summary)
		}
	}))
	defer service.Close()
	for _, c := range [][2]string{{"w1", "degraded"}, {"lb01", "degraded"}, {"lb01", "down"}, {"w1", "down"}, {"lb02", "two holders"}, {"lb02", "ok"}} {
		cmd := exec.CommandContext(t.Context(), "alerts/pagerduty.sh", key, service.URL)
		cmd.Env = append(os.Environ(), "SOLOVIP_TEXT="+incident, `SOLOVIP_JSON={"cluster":"edge","member":"`+c[0]+`","verdict":"`+c[1]+`"}`)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	service.Close()
	const summary = "edge: DOWN: web on lb01: nginx.service does not run: \"exit status 1\" \\ $(reboot)"
	if want := []string{"w1 warning " + summary, "lb01 critical " + summary, "lb02 critical " + summary}; !slices.Equal(calls, want) || len(open) > 0 {
		t.Errorf("the calls are %q, and %v are still open", calls, open)
	}
}

// TestMailAlert: the subject is the first line, and the mail has the whole text.
func TestMailAlert(t *testing.T) {
	dir := t.TempDir()
	letter := filepath.Join(dir, "letter")
	if err := os.WriteFile(filepath.Join(dir, "sendmail"), []byte("#!/bin/sh\necho \"for $1\" >"+letter+"\ncat >>"+letter+"\n"), 0o755); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "alerts/mail.sh", "oncall@example.com")
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "SOLOVIP_TEXT="+incident)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	text, err := os.ReadFile(letter)
	if err != nil {
		t.Fatal(err)
	}
	if want := "for oncall@example.com\nTo: oncall@example.com\nSubject: edge: DOWN\n"; !strings.HasPrefix(string(text), want) || !strings.Contains(string(text), "\n\n"+incident) {
		t.Errorf("got %s", text)
	}
}
