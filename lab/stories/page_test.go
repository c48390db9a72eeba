package stories_test

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/internal/browser"
	"github.com/solovip/solovip/internal/port"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestPageShowsAFailover watches a power-off in a browser, on the status page of the node that takes over.
func TestPageShowsAFailover(t *testing.T) {
	needs.OwnNamespaces(t)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	b := browser.Start(t)
	at := port.Hold(t, "127.0.0.1").String()
	cmd := exec.CommandContext(t.Context(), bin, "lab", "run", "--page", at, "power-off")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := make(chan string, 1000)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
	}()
	if first := <-lines; !strings.Contains(first, "http://"+at) {
		t.Errorf("the first line does not say where to look: %s", first)
	}
	title := func() (s string) { b.Eval(&s, "return document.title"); return s }
	await.That(t, "the page of n2", func() bool { b.Open("http://" + at); return strings.HasSuffix(title(), "seen by n2") })
	b.Eval(nil, `new MutationObserver(() => { if (document.body.innerText.includes("held by n2")) window.taken ??= Date.now() })
		.observe(document.querySelector("main"), {subtree: true, childList: true, characterData: true})`)
	var said []string
	for line := range lines {
		said = append(said, line)
	}
	_ = cmd.Wait() // its verdict includes times, and package netns judges this scenario
	var shown int64
	b.Eval(&shown, "return window.taken || 0")
	if shown == 0 {
		t.Errorf("the page has not shown the new holder:\n%s", strings.Join(said, "\n"))
	}
}
