package keepalived

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/node/launch"
)

// DefaultFile is keepalived's configuration.
const DefaultFile = "/etc/keepalived/keepalived.conf"

// Flags returns the flags of a node, with keepalived's meaning in place of those that `solovip node` refuses or ignores.
func Flags() []cli.Flag {
	on := func(name, letter, usage string) cli.Flag {
		return &cli.BoolFlag{Name: name, Aliases: strings.Fields(letter), Usage: usage, Hidden: usage == "", DisableDefaultText: true}
	}
	with := func(name, letter, usage string) *cli.StringFlag {
		return &cli.StringFlag{Name: name, Aliases: strings.Fields(letter), Usage: usage, Hidden: usage == ""}
	}
	file := with("use-file", "f", "read the configuration from `FILE`")
	file.Value = DefaultFile
	own := []cli.Flag{
		file,
		on("dont-fork", "n", "stay in the foreground"),
		on(launch.ConfigTestFlag, "t", "check the configuration and exit; with =FILE, write the results to that file"),
		on("log-console", "l", "log to standard error instead of syslog"),
		on("no-syslog", "G", "do not log to syslog"),
		with("log-facility", "S", "log with `FACILITY`: 0 to 7, local0 to local7, user or daemon"),
		with("log-file", "g", "log to `FILE` instead of syslog"),
		on("check", "C", "ignore the VRRP instances"),
		on("no_bfd", "B", "ignore the BFD sessions"),
		on("all-config", "e", "treat a missing include file as an error"),
		with("namespace", "s", "run in the network namespace `NAME`"),
		with("umask", "u", "create files with the umask `MASK`"),
		on("version", "v", "print the version"),
		on("help", "h", "print this help"),
		on("dont-release-vrrp", "V", ""), on("flush-log-file", "", ""), on("no-mem-check", "", ""), with("perf", "", ""), with("debug", "", ""),
	}
	return append(own, slices.DeleteFunc(launch.NodeFlags(), func(f cli.Flag) bool {
		return slices.ContainsFunc(own, func(o cli.Flag) bool { return o.Names()[0] == f.Names()[0] })
	})...)
}

// optional has the flags whose value may be left out, with the flag that gets the value.
var optional = map[string]string{ //nolint:gochecknoglobals // a table
	launch.ConfigTestFlag: launch.TestLogFlag, "core-dump-pattern": "core-dump-pattern", "perf": "perf", "debug": "debug",
}

// LongForm reads arguments as getopt_long(3) does, and returns each flag as --NAME or --NAME=VALUE. The library for flags knows neither
// -S7 nor a shortened name, nor a value that may be left out.
func LongForm(flags []cli.Flag, args []string) ([]string, error) {
	l := line{rest: args}
	for len(l.rest) > 0 {
		var err error
		switch word := l.next(); {
		case word == "--":
		case strings.HasPrefix(word, "--"):
			err = l.long(flags, word[2:])
		case len(word) > 1 && word[0] == '-':
			err = l.letters(flags, word[1:])
		default:
			err = fmt.Errorf("%q is not a flag", word)
		}
		if err != nil {
			return nil, err
		}
	}
	return l.done, nil
}

// line is a command line that is being read.
type line struct{ rest, done []string }

func (l *line) next() (word string) {
	word, l.rest = l.rest[0], l.rest[1:]
	return word
}

// long reads a flag by its name, or by the beginning of just one name.
func (l *line) long(flags []cli.Flag, word string) error {
	name, value, given := strings.Cut(word, "=")
	var found []cli.Flag
	for _, f := range flags {
		if full := f.Names()[0]; full == name {
			return l.add(f, value, given)
		} else if strings.HasPrefix(full, name) && full != launch.TestLogFlag {
			found = append(found, f)
		}
	}
	if len(found) != 1 {
		return fmt.Errorf("there is no flag --%s", name)
	}
	return l.add(found[0], value, given)
}

// letters reads a group of short flags. The first one with a value takes the rest for it.
func (l *line) letters(flags []cli.Flag, word string) error {
	for word != "" {
		i := slices.IndexFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), word[:1]) })
		if i < 0 {
			return fmt.Errorf("there is no flag -%s", word)
		}
		if word = word[1:]; takesValue(flags[i]) || optional[flags[i].Names()[0]] != "" {
			return l.add(flags[i], word, word != "")
		}
		l.done = append(l.done, "--"+flags[i].Names()[0])
	}
	return nil
}

// add adds a flag. If its value is not given with it, that may be the next word.
func (l *line) add(f cli.Flag, value string, given bool) error {
	name := f.Names()[0]
	switch to := optional[name]; {
	case to != "":
		if l.done = append(l.done, "--"+to+"="+value); to != name {
			l.done = append(l.done, "--"+name)
		}
	case !takesValue(f) && given:
		return fmt.Errorf("--%s takes no value", name)
	case !takesValue(f):
		l.done = append(l.done, "--"+name)
	case given:
		l.done = append(l.done, "--"+name+"="+value)
	case len(l.rest) == 0:
		return fmt.Errorf("--%s needs a value", name)
	default:
		l.done = append(l.done, "--"+name+"="+l.next())
	}
	return nil
}

func takesValue(f cli.Flag) bool {
	doc, ok := f.(cli.DocGenerationFlag)
	return ok && doc.TakesValue()
}

// Version returns the text for --version. Roles and exporters take the version of keepalived from its first line, and look for the options.
func Version(own string) string {
	return "Keepalived v2.2.7 (solovip " + own + `)

This is solovip, not keepalived. It does what that version of keepalived does, with these options:

configure options: --enable-json --enable-bfd --enable-regex --with-init=systemd

Config options:  NFTABLES LVS REGEX VRRP VRRP_AUTH VRRP_VMAC JSON BFD INIT=systemd SYSTEMD_NOTIFY
`
}
