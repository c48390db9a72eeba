package keepalived

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/daemon/launch"
)

// This file accepts keepalived's command line, and prints a version text like keepalived's.

// DefaultFile is the default path of keepalived's configuration.
const DefaultFile = "/etc/keepalived/keepalived.conf"

// Flags returns the flags that solovip accepts under the name keepalived. They include all flags of `solovip node`. Some of keepalived's
// flags are refused or ignored by that command, and get keepalived's meaning here.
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

// optional lists the flags whose value may be left out, as in --config-test and --config-test=FILE. It maps each one to the flag that
// receives the value.
var optional = map[string]string{ //nolint:gochecknoglobals // a table
	launch.ConfigTestFlag: launch.TestLogFlag, "core-dump-pattern": "core-dump-pattern", "perf": "perf", "debug": "debug",
}

// LongForm parses arguments the way getopt_long(3) does, and returns each flag as --NAME or --NAME=VALUE. That is needed because the cli
// library supports neither attached values such as -S7, nor abbreviated names, nor optional values.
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

// line is a command line that is being parsed. rest has the remaining arguments, and done has the flags in their long form.
type line struct{ rest, done []string }

func (l *line) next() (word string) {
	word, l.rest = l.rest[0], l.rest[1:]
	return word
}

// long parses a long flag. Its name may be abbreviated, as long as only one flag begins that way.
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

// letters parses a group of short flags, such as -nl. If one of them takes a value, the rest of the word is that value.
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

// add appends a flag in its long form. If the flag requires a value and none was attached to it, the next argument is its value.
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

// Version returns the text for --version. It imitates keepalived's, because Ansible roles and metrics exporters read keepalived's version
// from the first line, and search the rest for the build options.
func Version(own string) string {
	return "Keepalived v2.2.7 (solovip " + own + `)

This is solovip, not keepalived. It does what that version of keepalived does, with these options:

configure options: --enable-json --enable-bfd --enable-regex --with-init=systemd

Config options:  NFTABLES LVS REGEX VRRP VRRP_AUTH VRRP_VMAC JSON BFD INIT=systemd SYSTEMD_NOTIFY
`
}
