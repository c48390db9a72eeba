package launch

import (
	"fmt"
	"log/slog"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/config"
)

// The places that a command uses if its flags name no others.
const (
	DefaultFile     = "/etc/solovip/solovip.conf"
	DefaultRunDir   = "/run/solovip"
	DefaultStateDir = "/var/lib/solovip"
)

// WorkerFlag runs this program as a worker of a guardian. It is the last flag on the worker's command line, where
// ps shows it.
const WorkerFlag = "worker"

// TakeOverFlag restarts the program of a running node, which keeps its claims.
const TakeOverFlag = "take-over"

// ReloadFlag makes a running node reload its configuration.
const ReloadFlag = "reload"

// SignumFlag prints the number of a signal, as in keepalived.
const SignumFlag = "signum"

// pidFlag names a file for the ID of the main process, as in keepalived.
const pidFlag = "pid"

// CleanUpFlag removes what a dead node has left behind.
const CleanUpFlag = "clean-up"

// keepTableFlag leaves the IPVS table as it is when the node stops, as in keepalived.
const keepTableFlag = "dont-release-ipvs"

// onlyVRRPFlag leaves out the virtual servers, as in keepalived.
const onlyVRRPFlag = "vrrp"

// snmpFlag asks keepalived for an SNMP agent.
const snmpFlag = "snmp"

// ConfigTestFlag checks the configuration, as in keepalived.
const ConfigTestFlag = "config-test"

// TestLogFlag has the FILE of --config-test=FILE.
const TestLogFlag = "config-test-log"

// CompletionFlag is the last word when a shell asks how the command line could go on: see deploy/package. The library's own answer runs
// the command if a word of the line is --, and fails if the last flag is incomplete.
const CompletionFlag = "--generate-bash-completion"

// DaemonFlags returns the flags of a node and a witness: those of keepalived's that make sense here, under keepalived's names.
func DaemonFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "use-file", Aliases: []string{"f"}, Value: DefaultFile, Usage: "read the configuration from `FILE`"},
		RunDirFlag(),
		StateDirFlag(),
		ConfigIDFlag(),
		&cli.BoolFlag{Name: ConfigTestFlag, Aliases: []string{"t"}, Usage: "check the configuration and exit, as 'solovip config check' does"},
		&cli.StringFlag{Name: TestLogFlag, Hidden: true, Usage: "same as --config-test=`FILE`"},
		&cli.BoolFlag{Name: "log-detail", Aliases: []string{"D"}, Usage: "log debug messages, too"},
		&cli.BoolFlag{Name: "dont-fork", Aliases: []string{"n"}, Usage: "accepted for compatibility with keepalived: " +
			"solovip always runs in the foreground"},
		&cli.BoolFlag{Name: "log-console", Aliases: []string{"l"}, Usage: "accepted for compatibility with keepalived: " +
			"solovip always logs to stderr"},
		&cli.StringFlag{Name: "log-format", Value: LogText, Usage: "log in `FORMAT`: text or json"},
	}
}

// NodeFlags returns all flags of a node.
func NodeFlags() []cli.Flag {
	flags := append(DaemonFlags(), &cli.BoolFlag{Name: TakeOverFlag, Usage: "restart the running solovip daemon without " +
		"releasing its VIPs, for example after an upgrade"},
		&cli.BoolFlag{Name: ReloadFlag, Usage: "make the running node reload its configuration, and report whether it was accepted"},
		&cli.BoolFlag{Name: CleanUpFlag, Usage: "remove the addresses and stop the guarded services that a crashed daemon left " +
			"on this host, then exit"},
		&cli.BoolFlag{Name: keepTableFlag, Aliases: []string{"I"}, Usage: "leave the IPVS table as it is when the node stops"},
		&cli.StringFlag{Name: pidFlag, Aliases: []string{"p"}, Usage: "write the PID of the main process to `FILE`, " +
			"which is removed at exit"},
		&cli.StringFlag{Name: SignumFlag, Usage: "print the number of the signal `NAME` as keepalived does (STOP, RELOAD, DATA, STATS, STATS_CLEAR or JSON), and exit"},
		&cli.StringFlag{Name: WorkerFlag, Hidden: true, Usage: "for internal use: run as the worker process `NAME` of solovip's " +
			"supervisor"})
	flags = append(flags, keepalivedFlags()...)
	rememberNames(flags)
	return flags
}

// RunDirFlag returns the flag --run-dir.
func RunDirFlag() cli.Flag {
	return &cli.StringFlag{Name: "run-dir", Value: DefaultRunDir, Usage: "keep the control socket in `DIR`; " +
		"each daemon on a host needs its own directory"}
}

// StateDirFlag returns the flag --state-dir.
func StateDirFlag() cli.Flag {
	return &cli.StringFlag{Name: "state-dir", Value: DefaultStateDir, Usage: "keep the state that has to survive a reboot in `DIR`"}
}

// ConfigIDFlag returns the flag --config-id.
func ConfigIDFlag() cli.Flag {
	return &cli.StringFlag{Name: "config-id", Aliases: []string{"i"}, Usage: "use the configuration lines marked with @`ID` (default: the host name)"}
}

// keepalivedFlags returns the rest of keepalived's flags, so that its command lines work here. The help leaves out those
// without an effect.
func keepalivedFlags() []cli.Flag {
	flags := []cli.Flag{
		&cli.BoolFlag{Name: onlyVRRPFlag, Aliases: []string{"P"}, Usage: "ignore the virtual servers"},
		&cli.StringFlag{Name: "vrrp_pid", Aliases: []string{"r"}, Usage: "write the PID of the VRRP process to `FILE`, " +
			"which is removed at exit"},
		&cli.StringFlag{Name: "checkers_pid", Aliases: []string{"c"}, Usage: "write the PID of the process for virtual servers " +
			"to `FILE`, which is removed at exit"},
		&cli.StringFlag{Name: "bfd_pid", Aliases: []string{"b"}, Hidden: true},
		&cli.BoolFlag{Name: snmpFlag, Aliases: []string{"x"}, Hidden: true},
		&cli.BoolFlag{Name: "no-syslog", Aliases: []string{"G"}, Hidden: true},
		&cli.BoolFlag{Name: "release-vips", Aliases: []string{"X"}, Hidden: true},
		&cli.BoolFlag{Name: "dont-respawn", Aliases: []string{"R"}, Hidden: true},
		&cli.BoolFlag{Name: "dump-conf", Aliases: []string{"d"}, Hidden: true},
		&cli.BoolFlag{Name: "address-monitoring", Aliases: []string{"a"}, Hidden: true},
		&cli.BoolFlag{Name: "core-dump", Aliases: []string{"m"}, Hidden: true},
		&cli.StringFlag{Name: "snmp-agent-socket", Aliases: []string{"A"}, Hidden: true},
		&cli.StringFlag{Name: "log-facility", Aliases: []string{"S"}, Hidden: true},
		&cli.StringFlag{Name: "core-dump-pattern", Aliases: []string{"M"}, Hidden: true},
		&cli.BoolFlag{Name: "all", Hidden: true},
	}
	for _, f := range []struct{ name, letter, instead string }{
		{"check", "C", "to run only the virtual servers, remove the vrrp_instance blocks from the configuration"},
		{"no_bfd", "B", "to run without BFD, remove the bfd_instance blocks from the configuration"},
		{"dont-release-vrrp", "V", "it could leave the same VIPs on two nodes; to restart solovip without releasing the VIPs, " +
			"run 'solovip node --take-over'"},
		{"all-config", "e", "to make a missing include file an error, " +
			"use the keyword includem instead of include in the configuration"},
		{"version", "v", "run 'solovip version'"},
		{"genhash", "T", "run 'solovip genhash'"},
	} {
		flags = append(flags, &cli.BoolFlag{Name: f.name, Aliases: []string{f.letter}, Hidden: true, Action: func(_ *cli.Context, on bool) error {
			if !on {
				return nil
			}
			return notHere(f.name, f.instead)
		}})
	}
	for _, f := range []struct{ name, letter, instead string }{
		{"namespace", "s", "add net_namespace %s at the top of the configuration"},
		{"umask", "u", "set umask %s in global_defs"},
	} {
		flags = append(flags, &cli.StringFlag{Name: f.name, Aliases: []string{f.letter}, Hidden: true, Action: func(_ *cli.Context, value string) error {
			return notHere(f.name, fmt.Sprintf(f.instead, value))
		}})
	}
	return flags
}

// notHere returns the error for a flag of keepalived that would need an effect and has none.
func notHere(name, instead string) error {
	return cli.Exit(fmt.Sprintf("keepalived's option --%s is not supported: %s", name, instead), ExitUsage)
}

// Options is what a daemon's command line says.
type Options struct {
	File     string // the configuration file
	RunDir   string
	StateDir string
	ConfigID string // for @id lines; empty: the host name
	Logger   *slog.Logger
	// Keepalived is set if the program runs under that name.
	Keepalived *config.Keepalived
}

// ReadOptions returns the values of DaemonFlags.
func ReadOptions(c *cli.Context) (Options, error) {
	format := c.String("log-format")
	if format != LogText && format != LogJSON {
		return Options{}, cli.Exit(fmt.Sprintf("there is no log format %q: use text or json", format), ExitUsage)
	}
	return Options{
		File: c.String("use-file"), RunDir: c.String("run-dir"), StateDir: c.String("state-dir"), ConfigID: c.String("config-id"),
		Logger: NewLogger(c.App.ErrWriter, format, c.Bool("log-detail"), os.Getenv("JOURNAL_STREAM")),
	}, nil
}
