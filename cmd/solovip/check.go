package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/provision"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/daemon/launch"
	lvsdaemon "github.com/solovip/solovip/daemon/lvsd"
	"github.com/solovip/solovip/daemon/preflight"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/witness"
)

func configCommand() *cli.Command {
	return &cli.Command{
		Name: "config",
		Subcommands: []*cli.Command{{
			Name:      "check",
			ArgsUsage: "[FILE]",
			Flags: []cli.Flag{
				launch.ConfigIDFlag(),
				&cli.BoolFlag{Name: "strict", Usage: "exit with 1 when there are warnings"},
				&cli.StringFlag{Name: "node", Usage: "check the file for the node `NAME` from any host; skips the checks of local " +
					"files and devices"},
			},
			Action: func(c *cli.Context) error {
				return checkConfig(c, fileOf(c), c.Bool("strict"))
			},
		}, timingCommand(), upgradeCommand()},
	}
}

func timingCommand() *cli.Command {
	return &cli.Command{
		Name:      "timing",
		ArgsUsage: "[FILE]",
		Flags:     []cli.Flag{launch.ConfigIDFlag()},
		Action: func(c *cli.Context) error {
			cfg, err := loadConfig(c, fileOf(c))
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			t, err := settings.Timing(cfg)
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			fastest := t.Fastest(witness.LateBy(0))
			text := timingText(fastest) + followText(t)
			if cfg.Cluster == nil {
				text = "this file has no cluster block, so solovip runs plain VRRP (mode vrrp), and there is no lease timing to show\n"
			}
			if cfg.Cluster != nil && len(cfg.Instances) == 0 && (cfg.Witness == nil || cfg.Witness.Timing.Name == "auto") {
				text += "these figures assume advert_int 1, because this file has no vrrp_instance; " +
					"run this command on a node to get the real figures\n"
			}
			guards, err := guardWaitText(c.Context, cfg)
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			text += takeoverText(settings.Takeovers(cfg, fastest)) + guards
			if cfg.Cluster != nil && cfg.Fencing.Watchdog.Mode != config.WatchdogOff {
				more, err := watchdogText(cfg)
				if err != nil {
					return cli.Exit(err, exitUsage)
				}
				text += more
			}
			_, err = fmt.Fprint(c.App.Writer, text)
			return err
		},
	}
}

// timingText returns the numbers under the names that docs/internals/safety.md uses.
func timingText(t witness.Timing) string {
	return fmt.Sprintf(`P  %-6v  renew: the interval between two renewals of the permission
R  %-6v  hold: how long the holder may keep the VIP after a renewal
L  %-6v  wait: how long a backup waits after the last renewal before it takes over
X  %-6v  late: how much later than planned the VIP may actually be blocked
To be safe, L must cover R and X, plus the drift between two hosts' clocks (rho, 1 %%):
L >= (R + X)(1 + 2 rho): %v >= %v
`, t.Renew, t.Hold, t.Wait, t.Late, t.Wait, witness.WaitFor(t.Hold, t.Late))
}

// followText says how far the timing follows the witness; empty: it does not.
func followText(t witness.Timing) string {
	text := ""
	if t.Quickens() {
		text = fmt.Sprintf("these figures are the best case, with a fast network and a kernel that blocks the VIP on time; until a "+
			"node has measured both, it uses the timing %v (renew/hold/wait)\n", t)
	}
	if t.Follow != 0 {
		text += fmt.Sprintf("if renewals are slow, solovip automatically lengthens the timing, up to %v (renew/hold/wait); "+
			"`solovip status --verbose` shows the current values\n", t.Slowest())
	}
	return text
}

// takeoverText returns how long the addresses are unreachable after their holder loses power.
func takeoverText(all []settings.Takeover) string {
	var text strings.Builder
	for _, x := range all {
		fmt.Fprintf(&text, "%s is taken over %v after its holder loses power", x.Instance, x.Expected)
		if x.Expected != x.VRRPAlone {
			fmt.Fprintf(&text, " (with VRRP alone: %v)", x.VRRPAlone)
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// watchdogText returns the timeout of the watchdog, and the sum that limits it.
func watchdogText(cfg *config.Config) (string, error) {
	timeout, most, err := settings.Watchdog(cfg)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("T  %-6v  watchdog: the time from the last keepalive until the machine is reset\n", timeout)
	switch {
	case most == 0:
		return text + "no guarded service depends on the watchdog to stop it, so the watchdog timeout T has no upper limit\n", nil
	case timeout > most:
		return text + fmt.Sprintf("T <= R + X + G - P, where G is the time that the guarded services take to stop: "+
			"%v is MORE than %v\nThe watchdog timeout is too long, and cannot be shortened because it has to be a whole number of "+
			"seconds. With this timeout, another node could start the guarded services before this machine is reset. "+
			"Raise the hold time, or the guards' kill_timeout.\n", timeout, most), nil
	}
	return text + fmt.Sprintf("The watchdog must reset this machine before another node starts the guarded services, "+
		"which take the time G to stop:\nT <= R + X + G - P: %v <= %v\n", timeout, most), nil
}

// fileOf returns the FILE argument of the command line, or the default.
func fileOf(c *cli.Context) string {
	if c.Args().Present() {
		return c.Args().First()
	}
	return launch.DefaultFile
}

// loadConfig returns the configuration, or an error if the configuration has errors.
func loadConfig(c *cli.Context, file string) (*config.Config, error) {
	cfg, report := config.Load(file, config.Options{ConfigID: c.String("config-id")})
	if report.HasErrors() {
		return nil, fmt.Errorf("%s has errors: 'solovip config check %s' shows them", file, file)
	}
	return cfg, nil
}

// checkStart adds what would keep the daemon from starting, or from ever holding or balancing anything: on this
// host or, if node is set, on the node of that name.
func checkStart(site *config.Site, report *config.Report, node string) {
	cfg := site.Config
	for _, f := range preflight.Check(site, node) {
		report.Add(f)
	}
	if err := lvsdaemon.Check(cfg); err != nil {
		report.Add(config.Finding{Pos: cfg.Virtual.Servers[0].Pos, Severity: config.Error, Text: err.Error()})
	}
	if node == "" {
		for _, f := range preflight.CheckProbeFiles(cfg) {
			report.Add(f)
		}
	}
	if !report.HasErrors() {
		for _, f := range preflight.CheckWatchdogTiming(cfg) {
			report.Add(f)
		}
	}
}

// checkConfig prints the findings, and returns the exit code for them.
func checkConfig(c *cli.Context, file string, strict bool) error {
	_, report, err := printFindings(c, file, config.Options{ConfigID: c.String("config-id")})
	switch {
	case err != nil:
		return err
	case report.HasErrors():
		return cli.Exit("", exitUsage)
	case strict && len(report.Findings) > 0:
		return cli.Exit("", exitFailed)
	}
	return nil
}

// printFindings checks a configuration. It prints all findings, then a summary line.
func printFindings(c *cli.Context, file string, opt config.Options) (*config.Config, *config.Report, error) {
	var away error
	if c.String("node") == "" { // for this host: check in the network namespace in which the daemon would run
		away = config.ReadOutline(file, opt).Network.Enter()
	}
	_, opt.ShowArguments = terminalWidth(c.App.Writer)
	site, report := config.LoadSite(file, opt)
	if away != nil {
		f := config.Finding{Pos: site.Process.Pos, Severity: config.Error, Text: away.Error()}
		if errors.Is(away, os.ErrPermission) {
			f.Severity, f.Remedy = config.Warning,
				"run this check as root, because the interfaces and addresses are in a different network namespace"
		}
		report.Add(f)
	}
	if !report.HasErrors() {
		checkStart(site, report, c.String("node"))
		hostcheck.WarnOfNodeNameCondition(site.Config, report, opt.ConfigID)
	}
	if len(site.Scripts) > 0 {
		checkScripts(file, opt, report)
	}
	if !report.HasErrors() && site.Cluster == nil && site.Static.Empty() && len(site.Instances)+len(site.Virtual.Servers)+len(site.BFDInstances) == 0 {
		report.Add(config.Finding{
			Pos: config.Pos{File: file, Line: 1, Col: 1}, Severity: config.Warning,
			Text:   "there is nothing to run: the configuration has no vrrp_instance and no virtual_server",
			Remedy: "check that this is the right file, and check its include lines and @ conditions",
		})
		report.Findings[len(report.Findings)-1].Line = "" // it may have a password
	}
	report.Sort()
	err := report.Render(c.App.Writer)
	if err == nil {
		_, err = fmt.Fprintf(c.App.Writer, "%s: %s, %s\n", file, count(len(report.Errors()), "error"), count(len(report.Warnings()), "warning"))
	}
	return site.Config, report, err
}

// checkScripts adds the warnings about what the tracked scripts do.
func checkScripts(file string, opt config.Options, report *config.Report) {
	cfg, _ := provision.LoadForAnyHost(file, opt) // the report has its findings already
	// Not by Add, which would quote the line: the arguments of a script may be passwords.
	report.Findings = append(report.Findings, upgrade.CheckScripts(cfg, provision.ReadScript)...)
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
