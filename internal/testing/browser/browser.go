package browser

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"
)

// patience is how long the browser may take for one command. Its start takes longest.
const patience = time.Minute

// Browser is a browser with one window. Any error fails the test.
type Browser struct {
	tb      testing.TB
	session string // URL
}

// Start starts a browser that ends with the test. If none is installed, the test is skipped, or fails in CI.
func Start(tb testing.TB) *Browser {
	tb.Helper()
	for _, program := range []string{"chromedriver", "chromium"} {
		if _, err := exec.LookPath(program); err != nil {
			if os.Getenv("CI") == "true" {
				tb.Fatal(err)
			}
			tb.Skip(err)
		}
	}
	b := &Browser{tb: tb, session: driver(tb) + "/session"}
	var made struct {
		SessionID string `json:"sessionId"`
	}
	chromium, _ := exec.LookPath("chromium") // found above
	b.command(http.MethodPost, "", map[string]any{"capabilities": map[string]any{"alwaysMatch": map[string]any{
		"goog:chromeOptions": map[string]any{"binary": chromium, "args": []string{
			"--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
			"--user-data-dir=" + profile(tb), "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
		}},
		"goog:loggingPrefs": map[string]string{"browser": "ALL"},
	}}}, &made)
	b.session += "/" + made.SessionID
	tb.Cleanup(func() { b.command(http.MethodDelete, "", nil, nil) })
	return b
}

// profile returns a directory for the browser's profile, which is removed when the test ends.
//
// Chromium sends its first request only after it has created the databases of a new profile, and that takes hundreds of synchronous
// writes. Other tests may be keeping the disk busy, so the profile is in memory.
func profile(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "solovip-browser-") //nolint:usetesting // the test's own directory is on the disk
	if err != nil {
		tb.Fatalf("create the browser's profile: %v", err)
	}
	tb.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			tb.Errorf("remove the browser's profile: %v", err)
		}
	})
	return dir
}

// driver starts chromedriver and returns its URL.
func driver(tb testing.TB) string {
	tb.Helper()
	cmd := exec.CommandContext(context.WithoutCancel(tb.Context()), "chromedriver", "--port=0")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that its child processes can be killed with it
	out, err := cmd.StdoutPipe()
	if err != nil {
		tb.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		_ = cmd.Wait()                                      // killed
	})
	on := regexp.MustCompile(`successfully on port (\d+)`)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if m := on.FindStringSubmatch(lines.Text()); m != nil {
			return "http://127.0.0.1:" + m[1]
		}
	}
	tb.Fatal("chromedriver does not say its port")
	return ""
}

// command sends a WebDriver command and decodes the result into out, unless out is nil.
func (b *Browser) command(method, path string, body, out any) {
	b.tb.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.tb.Context()), patience)
	defer cancel()
	var sent bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&sent).Encode(body); err != nil {
			b.tb.Fatal(err)
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, b.session+path, &sent)
	if err != nil {
		b.tb.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		b.tb.Fatalf("browser: %s %s: %v", method, path, err)
	}
	defer response.Body.Close()
	var answer struct{ Value json.RawMessage }
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		b.tb.Fatalf("browser: %s %s: %v", method, path, err)
	}
	if response.StatusCode != http.StatusOK {
		b.tb.Fatalf("browser: %s %s: %s", method, path, answer.Value)
	}
	if out == nil {
		return
	}
	if err := json.Unmarshal(answer.Value, out); err != nil {
		b.tb.Fatalf("browser: %s %s: %v in %s", method, path, err, answer.Value)
	}
}

// Open opens a page and waits until it is loaded.
func (b *Browser) Open(url string) {
	b.tb.Helper()
	b.command(http.MethodPost, "/url", map[string]string{"url": url}, nil)
}

// Eval runs body as a function in the page, and decodes its result into out, unless out is nil.
func (b *Browser) Eval(out any, body string, args ...any) {
	b.tb.Helper()
	if args == nil {
		args = []any{}
	}
	b.command(http.MethodPost, "/execute/sync", map[string]any{"script": body, "args": args}, out)
}

// DevTools sends a command of the DevTools protocol, such as Emulation.setEmulatedMedia.
func (b *Browser) DevTools(method string, params map[string]any) {
	b.tb.Helper()
	b.command(http.MethodPost, "/goog/cdp/execute", map[string]any{"cmd": method, "params": params}, nil)
}

// Picture returns what the window shows, as a PNG.
func (b *Browser) Picture() (png []byte) {
	b.tb.Helper()
	b.command(http.MethodGet, "/screenshot", nil, &png)
	return png
}

// Scheme switches the page to light or dark mode.
func (b *Browser) Scheme(light bool) {
	b.tb.Helper()
	scheme := map[bool]string{true: "light", false: "dark"}[light]
	b.DevTools("Emulation.setEmulatedMedia", map[string]any{
		"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}},
	})
}

// Size sets the screen size in pixels. A narrow screen is a phone's.
func (b *Browser) Size(width, height int) {
	b.tb.Helper()
	const phone = 600
	b.DevTools("Emulation.setDeviceMetricsOverride", map[string]any{
		"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < phone,
	})
}

// Complaints returns the new messages on the console since the last call: errors in the page, and whatever the page
// has logged.
func (b *Browser) Complaints() []string {
	b.tb.Helper()
	var entries []struct{ Level, Message string }
	b.command(http.MethodPost, "/se/log", map[string]string{"type": "browser"}, &entries)
	var all []string
	for _, e := range entries {
		all = append(all, fmt.Sprintf("%s: %s", e.Level, e.Message))
	}
	return all
}
