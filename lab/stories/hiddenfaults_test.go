package stories_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// hiddenFault is something that breaks on the backup n2 while n1 serves. A node serves if it has the VIP, and the file "serving" exists in
// its directory. Shell commands run in that directory, which is @DIR@ in the configuration and in programs.
type hiddenFault struct {
	config   cluster.Config                         // the default mode is quorum
	programs map[string]string                      // more shell scripts for both nodes, beside "serve"
	prepare  string                                 // a shell command for both nodes, before they start
	mounts   map[string]string                      // from a node's directory to a place that only its daemon sees
	start    func(t *testing.T, c *cluster.Cluster) // replaces Cluster.Start, for example for another mode
	fault    string                                 // a shell command for n2
	reloads  bool                                   // n2 is reloaded after the fault

	says     string // a part of the problem or warning that the holder has to show; empty: it must show none
	verdict  health.Verdict
	spoils   bool // the status has to say "NOT ready", and n2 really does not serve after the power failure
	keepsVIP bool // with spoils: n2 is expected to hold the VIP all the same
}

// secret is an argument and the output of commands. It must not leave its host.
const secret = "hunter2"

// webGuard returns a guard whose service is the file "serving", with more lines.
func webGuard(start, more string) string {
	const block = "guard web {\nprotects VI_1\nmay_overlap\nhealth_timeout 10\nstart \"%s\"\nstop \"@DIR@/end\"\n" +
		"status \"/usr/bin/test -e @DIR@/serving\"\n%s\n}\n"
	return fmt.Sprintf(block, start, more)
}

// mountingGuard mounts the directory "image" on "disk". The mount is private to the node's daemon.
const mountingGuard = `guard disk {
protects VI_1
may_overlap
before_address
health_timeout 10
start "/usr/bin/mount --bind @DIR@/image @DIR@/disk"
stop "/bin/sh -c 'umount @DIR@/disk; true'"
status "/usr/bin/test -e @DIR@/disk/serve"
}
`

const makeDisk = "mkdir image disk; cp serve image"

// mockAgent needs the file "disk/serve" to start. The actions that are listed in the file "checks" say so.
const mockAgent = `cd @DIR@
[ $1 != stop ] || exec rm -f serving
[ -e disk/serve ] || ! grep -qw -- $1 checks || exit 5
case $1 in start) exec disk/serve ;; monitor) [ -e serving ] || exit 7 ;; esac`

// withAgent completes a row in which mockAgent runs the service, after the guards in the row's configuration.
func withAgent(checks string, f hiddenFault) hiddenFault {
	f.config.Blocks += "guard web {\nprotects VI_1\nmay_overlap\nhealth_interval 2\nocf mock:web {\npassword " + secret + "\n}\n}\n"
	f.programs = map[string]string{"agent": mockAgent}
	f.prepare += "; mkdir -p ocf/resource.d/mock; mv agent ocf/resource.d/mock/web; echo " + checks + " >checks"
	f.mounts = map[string]string{"ocf": "/usr/lib/ocf"}
	return f
}

func faultsOfGuards() map[string]hiddenFault {
	plain := cluster.Config{Blocks: webGuard("@DIR@/serve "+secret, "")}
	return map[string]hiddenFault{
		"the start program is gone": {
			config: plain, fault: "rm serve", spoils: true, says: "/n2/serve) cannot be run, because the program does not exist",
		},
		"a program is gone for a moment":     {config: plain, fault: "mv serve away; sleep 8; mv away serve"},
		"the start script has no first line": {config: plain, fault: "sed -i 1d serve"},
		"the stop program is gone": {
			config: plain, fault: "rm end", verdict: health.Degraded, says: "the stop command of guard web",
		},
		"an interpreter's script is gone": {
			config: cluster.Config{Blocks: webGuard("/bin/sh @DIR@/serve", "")},
			fault:  "rm serve", spoils: true, says: "the script in its first argument does not exist",
		},
		"a later guard's program is gone": {
			config:  cluster.Config{Blocks: mountingGuard + webGuard("@DIR@/serve", "")},
			prepare: makeDisk, fault: "rm serve", spoils: true, says: "the start command of guard web",
		},
		"programs need a guard's disk": {
			config:  cluster.Config{Blocks: mountingGuard + webGuard("@DIR@/disk/serve", ""), Instance: "notify_master @DIR@/disk/notify"},
			prepare: makeDisk + "; cp /bin/true image/notify", fault: "true",
		},
		"the test fails": {
			config:   cluster.Config{Blocks: webGuard("/bin/sh -c 'test -e @DIR@/key && @DIR@/serve'", `test "@DIR@/verify `+secret+`"`)},
			programs: map[string]string{"verify": "echo $1; test -e @DIR@/key"},
			prepare:  "touch key", fault: "rm key", spoils: true, says: "/n2/verify) fails (exit status 1)",
		},
	}
}

func faultsOfAgents() map[string]hiddenFault {
	const installed = "mkdir disk; cp serve disk"
	return map[string]hiddenFault{
		"monitor says not installed": withAgent("monitor", hiddenFault{
			prepare: installed, fault: "rm disk/serve", spoils: true, says: "monitor action returns exit status 5",
		}),
		"validate-all says not installed": withAgent("validate-all", hiddenFault{
			prepare: installed, fault: "rm disk/serve", spoils: true, says: "validate-all action returns exit status 5",
		}),
		"an agent needs a guard's disk": withAgent("monitor validate-all", hiddenFault{
			config: cluster.Config{Blocks: mountingGuard}, prepare: makeDisk, fault: "true",
		}),
	}
}

func faultsOfScripts() map[string]hiddenFault {
	asNobody := cluster.Config{Instance: `notify_master "@DIR@/serve ` + secret + `" nobody`}
	const openToAll = "chmod 777 .; chmod 755 .. ../.."
	return map[string]hiddenFault{
		"notify_master is not executable": {
			config: cluster.Config{Instance: `notify_master "@DIR@/serve ` + secret + `"`},
			fault:  "chmod -x serve", spoils: true, keepsVIP: true, says: "the program is not executable",
		},
		"the script's user is deleted": {
			config: asNobody, prepare: openToAll + "; cp /etc/passwd .", mounts: map[string]string{"passwd": "/etc/passwd"},
			fault: "grep -v ^nobody: /etc/passwd >passwd", spoils: true, keepsVIP: true, says: "the user nobody does not exist",
		},
		"the script's user may not run it": {
			config: asNobody, prepare: openToAll,
			fault: "chmod 700 serve", spoils: true, keepsVIP: true, says: "the user nobody is not allowed",
		},
		"notify_master is rejected": {
			config: cluster.Config{Instance: `notify_master @DIR@/serve`},
			fault:  "sed -i 's/^ *notify_master .*/& " + secret + "/' " + cluster.ConfFile, reloads: true,
			spoils: true, keepsVIP: true, says: "is ignored",
		},
		"notify_backup is gone": {
			config:  cluster.Config{Instance: "notify_master @DIR@/serve\nnotify_backup @DIR@/tell"},
			prepare: "cp /bin/true tell", fault: "rm tell", verdict: health.Degraded, says: "/n2/tell cannot be run",
		},
		"the alert program is gone": {
			config:  cluster.Config{Instance: "notify_master @DIR@/serve"},
			prepare: `cp /bin/true page; sed -i "s|key_file|alert \"$PWD/page ` + secret + `\"\n&|" ` + cluster.ConfFile,
			fault:   "rm page", says: "the alert command cannot be run",
		},
	}
}

// TestHiddenFaults breaks something on the backup, and later cuts the holder's power. The status has to say "NOT ready" beforehand if that
// failover fails, and must not say so if it works. To add a fault, add a row to one of the tables, or a table to this list.
// Keep its name short, because the name becomes a part of the paths of sockets.
func TestHiddenFaults(t *testing.T) {
	t.Parallel()
	for _, table := range []map[string]hiddenFault{faultsOfGuards(), faultsOfAgents(), faultsOfScripts()} {
		for name, f := range table {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				c := f.setUp(t)
				// The fault comes after the first look at each program, and after the first run of each test.
				c.Never(12*time.Second, "a healthy pair raises an alarm", func() bool { return alarms(c.N1) != "" })
				c.N2.Shell(f.fault)
				if f.reloads {
					c.N2.Must("node", "--reload")
				}
				f.checkStatus(t, c)
				f.checkFailover(c)
			})
		}
	}
}

func (f hiddenFault) setUp(t *testing.T) *cluster.Cluster {
	t.Helper()
	f.config.Mode = cmp.Or(f.config.Mode, arbiter.ModeQuorum)
	c := cluster.New(t, f.config)
	for _, node := range c.Nodes() {
		node.Write("serve", "#!/bin/sh\ntouch @DIR@/serving\n", 0o755)
		node.Write("end", "#!/bin/sh\nrm -f @DIR@/serving\n", 0o755)
		for name, text := range f.programs {
			node.Write(name, "#!/bin/sh\n"+text+"\n", 0o755)
		}
		node.Shell(cmp.Or(f.prepare, "true"))
		mountForDaemon(t, node, f.mounts)
	}
	if f.start != nil {
		f.start(t, c)
	} else {
		c.Start()
	}
	c.Await("n1 serves", func() bool { return servesByFile(c.N1) })
	c.N2.Shell("rm -f serving") // n2 may have been up first
	return c
}

// mountForDaemon has the node's daemon see files of its directory in other places. Each daemon has a mount namespace of its own.
func mountForDaemon(t *testing.T, node *cluster.Host, mounts map[string]string) {
	t.Helper()
	if len(mounts) == 0 {
		return
	}
	var launcher strings.Builder
	for from, to := range mounts {
		if to == "/usr/lib/ocf" {
			needs.Programs(t, "/usr/lib/ocf/resource.d/heartbeat/Dummy") // its package provides the mount point
		}
		fmt.Fprintf(&launcher, "mount --bind @DIR@/%s %s\n", from, to)
	}
	node.Write("launch", "#!/bin/sh -e\n"+launcher.String()+"exec "+underTest(t).path+" \"$@\"\n", 0o755)
	node.Program = node.Path("launch")
}

func servesByFile(node *cluster.Host) bool {
	_, err := os.Stat(node.Path("serving"))
	return err == nil && node.Has(cluster.VIP)
}

// alarms returns the problems and warnings that a node shows, one on each line.
func alarms(node *cluster.Host) string {
	s, _ := node.Status() // a node that does not answer fails the next step
	var lines []string
	for _, p := range slices.Concat(s.Problems, s.Warnings) {
		if p.Kind != health.Mode {
			lines = append(lines, p.String())
		}
	}
	return strings.Join(lines, "\n")
}

func (f hiddenFault) checkStatus(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	if f.says == "" {
		c.Never(20*time.Second, "a false alarm", func() bool { return alarms(c.N1) != "" })
	}
	want := f.verdict
	if f.spoils {
		want = health.Degraded
	}
	told := cluster.Happens(2*time.Minute, func() bool {
		s, _ := c.N1.Status()
		return s.Failover != nil && s.Failover.Ready != f.spoils && s.Verdict == want && strings.Contains(alarms(c.N1), f.says)
	})
	if !told {
		t.Fatalf("want the verdict %v with %q, and ready: %t\n%s", want, f.says, !f.spoils, c.N1.Solovip("status").Text)
	}
	if answer := c.N1.Solovip("ok-to-stop"); f.spoils && answer.Code == 0 {
		t.Errorf("ok-to-stop lets the holder go: %s", answer.Text)
	}
	for _, member := range append(c.Nodes(), c.W1) {
		if said := member.Solovip("status", "--json").Text + member.Solovip("events").Text; strings.Contains(said, secret) {
			t.Errorf("%s shows the password:\n%s", member.Name, said)
		}
	}
	if !servesByFile(c.N1) {
		t.Error("the holder no longer serves")
	}
}

func (f hiddenFault) checkFailover(c *cluster.Cluster) {
	c.N1.PowerOff()
	if !f.spoils {
		c.Await("n2 serves, as the status has promised", func() bool { return servesByFile(c.N2) })
		return
	}
	if f.keepsVIP {
		c.AwaitHolder(c.N2)
	}
	c.Never(8*time.Second, "n2 serves, so the alarm was false", func() bool { return servesByFile(c.N2) })
}

// TestImpairedHolderYieldsToASpoiledBackup: a problem of the backup's host changes no ranking. A holder that lacks a route still hands over
// to that backup, also if it runs the newest release.
func TestImpairedHolderYieldsToASpoiledBackup(t *testing.T) {
	t.Parallel()
	for name, holder := range map[string]func(testing.TB) program{
		"the same release":   underTest,
		"the newest release": newestRelease,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := holder(t).path
			const lines = "notify_master @DIR@/tell\nvirtual_routes {\n192.0.2.0/24 via 10.96.0.1 dev eth0\n}"
			c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Instance: lines})
			c.N1.Program = path
			for i, node := range c.Nodes() {
				node.Shell(fmt.Sprintf("cp /bin/true tell; ip address add 10.96.0.%d/24 dev eth0", 11+i))
			}
			c.Start()
			c.N2.Shell("chmod -x tell")
			c.Await("the witness has heard of the spoiler", func() bool {
				return strings.Contains(c.W1.Solovip("status").Text, "failover NOT ready")
			})
			c.N1.Shell("ip address del 10.96.0.11/24 dev eth0")
			c.AwaitHolder(c.N2)
		})
	}
}
