package stories_test

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/browser"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/internal/testing/port"
)

var pagePicture = flag.String("picture", "", "TestPageShowsAFailover writes the README's picture to this `file`")

// pulledCable is the demo's failover, without its end.
const pulledCable = `scenario pulled-cable
text n1's cable is pulled and n2 takes over
steps
    begin n1
    await n1 serves for %s within 1m
    unplug n1
    await n2 serves for %[1]s within 1m
expect lease
    two-holders never
`

// remember keeps what the page shows when it first has the failover and its cause, and whether it ever contradicts itself.
const remember = `const main = document.querySelector("main"), text = (e) => e?.innerText.replace(/\s+/g, " ") ?? "";
new MutationObserver(() => {
	const card = (name) => text([...main.querySelectorAll("li")].find((li) => text(li.querySelector("h3")) === name));
	if (card("n1").includes("unreachable") && card("n1").includes("just now")) window.contradiction = card("n1");
	const history = text(main.querySelector(".lane p")), gap = [...main.querySelectorAll(".lane .bad rect")].at(-1);
	if (card("VI_1").includes("held by n2") && card("n1").includes("unreachable") && gap)
		window.seen ??= {claim: card("VI_1"), history, gap: gap.getBoundingClientRect().width};
}).observe(main, {subtree: true, childList: true, characterData: true})`

// TestPageShowsAFailover watches a pulled cable in a browser, on the status page of the node that takes over.
func TestPageShowsAFailover(t *testing.T) {
	load.Take(t, load.Scenario)
	needs.OwnNamespaces(t)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	b := browser.Start(t)
	at := port.Hold(t, "127.0.0.1").String()
	cmd := exec.CommandContext(t.Context(), bin, "lab", "run", "--page", at, pulledCableFile(t))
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
	await.That(t, "the page of n2", func() bool {
		b.Open("http://" + at)
		return strings.HasSuffix(await.Seen(t, title()), "seen by n2")
	})
	b.Eval(nil, remember)
	if *pagePicture != "" {
		takePicture(t, b)
	}
	var said []string
	for line := range lines {
		said = append(said, line)
	}
	_ = cmd.Wait() // its verdict includes times, and package netns judges this scenario
	var page struct {
		Contradiction string  `json:"contradiction"`
		Claim         string  `json:"claim"`
		History       string  `json:"history"`
		Gap           float64 `json:"gap"` // in pixels
	}
	b.Eval(&page, "return {contradiction: window.contradiction ?? '', ...window.seen}")
	// The history begins with the latest change. Its end depends on the order in which the daemons became ready: if n1 was a little late,
	// n2 held the VIP first.
	const beforeN1 = `(, (n2|no known holder) from \S+(, and \d earlier periods)?)?`
	history := regexp.MustCompile(`^n2 from \S+, no known holder from \S+, n1 from \S+` + beforeN1 + `$`)
	if page.Contradiction != "" || !strings.Contains(page.Claim, "10.77.0.100") || !history.MatchString(page.History) || page.Gap < 10 {
		t.Errorf("the page has shown %+v:\n%s", page, strings.Join(said, "\n"))
	}
}

func pulledCableFile(t *testing.T) string {
	t.Helper()
	file, serves := filepath.Join(t.TempDir(), "pulled-cable.scenario"), "6s"
	if *pagePicture != "" {
		serves = "25s"
	}
	if err := os.WriteFile(file, fmt.Appendf(nil, pulledCable, serves), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// takePicture saves the page once both holders have room on its axis.
func takePicture(t *testing.T, b *browser.Browser) {
	t.Helper()
	b.Scheme(true)
	b.Size(1080, 1090)
	(&bench{t: t}).await(2*time.Minute, "n2 has held for a while", func() (shown bool) {
		b.Eval(&shown, `return /held by n2[^]*?\((1[5-9]|2\d) s\)/.test(document.body.innerText)`)
		return shown
	})
	if err := os.WriteFile(*pagePicture, b.Picture(), 0o600); err != nil {
		t.Fatal(err)
	}
}
