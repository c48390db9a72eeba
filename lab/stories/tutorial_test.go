package stories_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// followed are the pages whose steps TestTutorial takes, in this order.
var followed = []string{
	"docs/start/tutorial.md", "docs/tasks/vips.md", "docs/tasks/maintenance.md", "docs/tasks/keys.md", "docs/tasks/backup.md",
}

var (
	// printedStep finds a block of commands: the hosts in its first line, the commands, and the output that the page shows for them.
	printedStep = regexp.MustCompile("(?s)```sh\n# on ([^\n]+)\n(.*?)```\n(?:```text\n(.*?)```)?")
	// onlyLooks finds a step that changes nothing, so that a reader repeats it until the cluster has settled.
	onlyLooks    = regexp.MustCompile(`^(curl|solovip status|solovip events).*\n$`)
	printedToken = regexp.MustCompile(`solovip join (\S{20,})`)
)

// newcomer follows pages of the manual, and knows nothing else.
type newcomer struct {
	*bench
	hosts map[string]operator
	token string // the last join token that a command has printed
}

// twoHosts is the page on a pair without a witness.
const twoHosts = "docs/reference/mode-veto.md"

// TestTutorial runs the tutorial as it is printed, on hosts with systemd, and then recipes on the cluster that it has made.
func TestTutorial(t *testing.T) {
	t.Parallel()
	followPages(t, followed...)
}

// Two commands make a pair, and three more give it a witness.
func TestTwoHosts(t *testing.T) {
	t.Parallel()
	followPages(t, twoHosts)
}

func followPages(t *testing.T, pages ...string) {
	t.Helper()
	load.Take(t, load.BootedHosts)
	needs.Programs(t, "script", "curl", "nginx")
	n := newcomer{bench: newBench(t, "10.0.0"), hosts: map[string]operator{}}
	for name, addr := range map[string]string{"lb01": "10.0.0.11", "lb02": "10.0.0.12", "w1": "10.0.0.13"} {
		h := n.host(t, name, addr, disk(t))
		h.must("hostname", name)
		h.must("cp", "/srv/1.0.0.deb", "/srv/solovip_1.0.0_amd64.deb")
		n.hosts[name] = operator{systemd: h}
	}
	for _, page := range pages {
		n.follow(page)
	}
}

// follow takes all steps of a page.
func (n *newcomer) follow(page string) {
	text := textOf(n.t, "../../"+page)
	steps := printedStep.FindAllStringSubmatch(text, -1)
	if len(steps) == 0 || len(steps) != strings.Count(text, "```sh") {
		n.t.Fatalf("%s: each block of commands has to begin with its hosts", page)
	}
	for _, step := range steps {
		for host := range strings.SplitSeq(step[1], ", ") {
			n.take(host, step[2], step[3])
		}
	}
}

// take types the commands of a step on a host. They have to succeed, and to print what is shown, in which "..." is any text.
func (n *newcomer) take(host, commands, shown string) {
	want := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(oneLine(shown)), `\.\.\.`, ".*"))
	var out string
	var err error
	defer func() { n.t.Logf("%s# %s%s", host, commands, out) }()
	try := func() bool {
		out, err = n.hosts[host].atTerminal("set -e\n" + strings.ReplaceAll(commands, "TOKEN", n.token))
		return err == nil && want.MatchString(oneLine(out))
	}
	if onlyLooks.MatchString(commands) {
		n.await(time.Minute, host+" prints:\n"+shown, try)
		return
	}
	asShown := try()
	if !asShown {
		n.t.Fatalf("the last step has the error %v, and should print:\n%s", err, shown)
	}
	token := printedToken.FindStringSubmatch(out)
	if token != nil {
		n.token = token[1]
	}
}
