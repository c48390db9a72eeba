package provision

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/solovip/solovip/cmd/internal/tool"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
)

// This file works out the configuration files of a host that joins, validates them, and writes them.

// noAddress is the solovip.conf for a host that had no keepalived.conf when it joined.
const noAddress = "# The members of the cluster are in cluster.conf, which `solovip join` has written.\n\ninclude cluster.conf\n\n" +
	"# Add the virtual addresses, with the same blocks on each node, for instance:\n#\n" +
	"# vrrp_instance VI_1 {\n#     interface eth0\n#     virtual_router_id 51\n#     priority 150          # lower on the others\n" +
	"#     virtual_ipaddress {\n#         10.0.0.100/24\n#     }\n# }\n"

// isNoAddress reports whether a file is an unedited copy of noAddress. Earlier releases wrote "balancer" where it now says "node".
func isNoAddress(text []byte) bool {
	return strings.TrimSpace(strings.Replace(string(text), "balancer", "node", 1)) == strings.TrimSpace(noAddress)
}

// draft works out the configuration after the join, without writing anything. It returns a copy of j that has this configuration, and the
// drafts of its files. change describes how solovip.conf changes: see draftConfig.
func (j joiner) draft(ctx context.Context) (next joiner, files drafts, change string, err error) {
	if files, change, err = j.draftConfig(); err != nil {
		return j, nil, "", err
	}
	j.cfg, err = j.validate(files)
	if err != nil {
		return j, nil, "", err
	}
	if i := slices.IndexFunc(j.cfg.Cluster.Nodes, func(m config.Member) bool { return m.Name == j.got.Name }); i >= 0 {
		j.self = j.cfg.Cluster.Nodes[i]
	}
	if own := j.vetoCluster(); own != nil && j.cfg.Permits() {
		if err := checkKeepsPair(own, j.cfg.Cluster, "correct the block, and run this again"); err != nil {
			return j, nil, "", err
		}
	}
	if !j.got.Offer.IsSet() {
		return j, files, change, nil
	}
	if err := j.draftPreset(ctx, files); err != nil {
		return j, nil, "", err
	}
	j.cfg, err = j.validate(files)
	return j, files, cmp.Or(change, "is now"), err
}

// draftConfig returns drafts of the configuration files after the join. They preserve whatever an operator has written. If solovip.conf
// changes, change describes how, in words that follow the file's name, such as "now includes cluster.conf".
func (j joiner) draftConfig() (files drafts, change string, err error) {
	files = drafts{j.cluster(): j.mergeClusterConf(j.got.Conf)}
	present, configured, err := j.readConf()
	if err != nil {
		return nil, "", err
	}
	// If the operator has written a solovip.conf, only the include for cluster.conf is added. Otherwise the file is generated.
	if text := strings.TrimSpace(string(present)); configured && text != "include "+j.opt.KeepalivedConf && !isNoAddress(present) {
		cfg, _ := config.Load(j.conf(), config.Options{FS: files})
		switch {
		case cfg.Cluster == nil:
		case cfg.Permits(), cfg.Cluster.Pos.File == j.cluster():
			return files, "", nil
		default:
			return files, "now includes cluster.conf instead of its own cluster block",
				j.replaceVetoBlock(files, present, cfg.Cluster)
		}
		files[j.conf()] = fmt.Appendf(bytes.TrimRight(present, "\n"), "\n\n# The members of the cluster.\ninclude cluster.conf\n")
		return files, "now includes cluster.conf", nil
	}
	next, err := ProposeConfig(j.opt.KeepalivedConf)
	if next != string(present) {
		files[j.conf()] = []byte(next)
	}
	return files, "is now", err
}

// mergeClusterConf returns the cluster.conf that was sent, merged with the local settings of the existing file. Those are metrics, alert,
// and everything outside the cluster, witness and bucket blocks.
func (d Dir) mergeClusterConf(sent []byte) []byte {
	present, err := os.ReadFile(d.cluster())
	if err != nil {
		return sent
	}
	old, report := syntax.Parse(d.cluster(), syntax.Options{})
	next, _ := syntax.Parse(d.cluster(), syntax.Options{FS: drafts{d.cluster(): sent}})
	if report.HasErrors() || old.Uneven {
		return sent // the existing file cannot be parsed, so its settings survive only in the backup copy
	}
	var own []*syntax.Node
	rest := strings.SplitAfter(string(present)+"\n", "\n") // the file's lines; those of the replaced blocks are blanked below
	for _, n := range old.Nodes {
		if n.Pos().File != d.cluster() || !slices.Contains([]string{"cluster", "witness", "bucket"}, n.Keyword()) {
			continue
		}
		for line := n.Pos().Line; line <= min(n.Close.Line, len(rest)); line++ {
			rest[line-1] = ""
		}
		for _, setting := range n.Children {
			if setting.Keyword() == "metrics" || setting.Keyword() == "alert" {
				own = append(own, setting)
			}
		}
	}
	outside := strings.Join(slices.DeleteFunc(rest, func(line string) bool { return line == joinedLine+"\n" }), "")
	var text strings.Builder
	text.WriteString(withSettings(next.Nodes, own))
	// config.Keep replaces any old checksum line by a new first line. Cutting that line off leaves the text without either.
	_, more, _ := bytes.Cut(config.Keep([]byte(outside)), []byte("\n"))
	if more = bytes.TrimSpace(more); len(more) > 0 {
		fmt.Fprintf(&text, "\n%s\n", more)
	}
	return config.Keep([]byte(text.String()))
}

// withSettings returns the text of a cluster.conf that consists of the given blocks. The settings in own are added to the cluster block,
// where they replace any with the same keyword.
func withSettings(blocks, own []*syntax.Node) string {
	var text strings.Builder
	text.WriteString(joinedLine + "\n")
	for _, n := range blocks {
		if n.Keyword() == "cluster" {
			n.Children = append(slices.DeleteFunc(n.Children, func(theirs *syntax.Node) bool {
				return slices.ContainsFunc(own, func(o *syntax.Node) bool { return o.Keyword() == theirs.Keyword() })
			}), own...)
		}
		text.WriteString("\n" + n.String())
	}
	return text.String()
}

// validate loads the configuration with the drafts in place. It returns an error if the node could not start with that configuration.
func (j joiner) validate(files drafts) (*config.Config, error) {
	sent, _ := config.Load(j.cluster(), config.Options{FS: files})
	site, report := j.site(files)
	switch {
	case sent.Cluster == nil:
		return nil, errors.New("nothing was changed: the witness sent no cluster block. Upgrade solovip on the witness, and run this again")
	case site.Cluster != nil && site.Cluster.Name != sent.Cluster.Name:
		return nil, fmt.Errorf("nothing was changed: %s has a block for the cluster %s, but this token is for the cluster %s: "+
			"replace that block with `include cluster.conf`, and run this again",
			site.Cluster.Pos.File, site.Cluster.Name, sent.Cluster.Name)
	}
	if !report.HasErrors() {
		j.opt.Check(site, report, j.got.Name)
	}
	if !report.HasErrors() {
		return site.Config, nil
	}
	var text strings.Builder
	for _, f := range report.Errors() {
		fmt.Fprintln(&text, f)
	}
	return nil, fmt.Errorf("nothing was changed: solovip could not start with %s and the cluster's configuration:\n%s",
		j.conf(), text.String())
}

// install writes the keys and the configuration files. change describes how solovip.conf changes: see draftConfig. If change is empty, that
// file is not printed, because it is unchanged or the operator has already seen it.
func (j joiner) install(meshKey []byte, files drafts, change string) error {
	if err := j.backUpClusterConf(files[j.cluster()]); err != nil {
		return err
	}
	secrets := map[string][]byte{j.meshKey(): meshKey}
	maps.Copy(secrets, j.secrets)
	if err := writeSecrets(secrets); err != nil {
		return err
	}
	if err := files.write(j.cluster(), j.conf()); err != nil {
		return err
	}
	// Both nodes of a pair in mode veto keep the preset, because either may later invite a replacement for the other.
	if pair := j.vetoCluster(); pair != nil {
		if err := j.storePreset(pair.Name, j.got.Offer.Preset); err != nil {
			return err
		}
	}
	j.progress("This host has joined as %s.", j.got.Name)
	if change != "" {
		j.showConf(files, change)
	}
	return nil
}

// showConf prints solovip.conf if it changes.
func (j joiner) showConf(files drafts, change string) {
	if text, ok := files[j.conf()]; ok {
		j.progress("\n%s %s:\n\n    %s\n", j.conf(), change, strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "\n    "))
	}
}

// backUpClusterConf keeps a copy of cluster.conf if next differs from it.
func (j joiner) backUpClusterConf(next []byte) error {
	present, err := os.ReadFile(j.cluster())
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && bytes.Equal(present, next):
		return nil
	case err != nil:
		return err
	}
	backup := j.cluster() + time.Now().Format(".20060102-150405.bak")
	if err := writeSecrets(map[string][]byte{backup: present}); err != nil {
		return err
	}
	j.progress("%s will be updated with the new cluster's configuration. This host's `metrics` and `alert` settings and any other "+
		"blocks are kept. The previous file is saved as %s.", j.cluster(), backup)
	return nil
}

// ProposeConfig returns the solovip.conf for a joining host that keeps using the keepalived.conf at the path old. If that file does not
// exist, it returns a template without VIPs.
func ProposeConfig(old string) (string, error) {
	if _, err := os.Stat(old); errors.Is(err, fs.ErrNotExist) {
		return noAddress, nil
	}
	cfg, err := LoadForAnyHost(old, config.Options{})
	if err != nil {
		return "", err
	}
	text, err := upgrade.Write(cfg, upgrade.Options{File: old, Include: "cluster.conf", ReadFile: ReadScript})
	if err != nil {
		return "", fmt.Errorf("%s: %w", old, err)
	}
	return text, nil
}

// ReadScript reads a script as the daemon does.
func ReadScript(path string) ([]byte, error) { return member.ReadScript(path) }

// LoadForAnyHost loads a configuration without checking that its scripts exist on this host, so that no tracked script is dropped for that
// reason. If the file has errors, it returns both an error and what it could load.
func LoadForAnyHost(file string, opt config.Options) (*config.Config, error) {
	opt.Program = func(string, string) error { return nil }
	cfg, report := config.Load(file, opt)
	if report.HasErrors() {
		return cfg, fmt.Errorf("%s has errors: 'solovip config check %[1]s' shows them", file)
	}
	return cfg, nil
}

// checkRunningKeepalived applies checkKeepalivedArgs to the keepalived that the join replaces, if there is one.
func checkRunningKeepalived(ctx context.Context, conf string, chosen bool) error {
	mainPID, err := systemctlQuery("show", "--value", "-p", "MainPID", "keepalived.service").Output(ctx)
	if errors.Is(err, tool.ErrTimeout) {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	args := commandLineOf(mainPID)
	if running := hostcheck.FindKeepalived(); !hasSystemd() && len(running) == 1 {
		args = running[0].Args
	}
	return checkKeepalivedArgs(args, conf, chosen)
}

// commandLineOf returns the command line of the process whose PID systemctl has printed, or nil if there is none.
func commandLineOf(mainPID string) []string {
	pid, err := strconv.Atoi(strings.TrimSpace(mainPID))
	if err != nil {
		return nil
	}
	process, err := procfs.NewProc(pid)
	if err != nil {
		return nil // the unit is not running, so systemctl has printed 0
	}
	args, _ := process.CmdLine() // nil if the process has just ended
	return args
}

// checkKeepalivedArgs returns an error if keepalived's command line makes it use a different configuration from the one that solovip would
// read from file. That can be due to -f, or to an -i that selects different lines. chosen says that the operator has named the file
// explicitly.
func checkKeepalivedArgs(args []string, file string, chosen bool) error {
	if other := hostcheck.OptionValue(args, "-f", "--use-file"); other != "" && other != file && !chosen {
		return fmt.Errorf("nothing was changed: keepalived on this host uses %s: run this again with --config %[1]s", other)
	}
	id := hostcheck.OptionValue(args, "-i", "--config-id")
	host, _ := Hostname() // without a host name, no @ line applies to this host
	if id == "" || id == host {
		return nil
	}
	// Parse the file with keepalived's ID, and with an ID that matches nothing. If the results are equal, no line depends on the ID.
	theirs, _ := syntax.Parse(file, syntax.Options{ID: id})
	nobodys, _ := syntax.Parse(file, syntax.Options{ID: id + "-"})
	if slices.EqualFunc(theirs.Nodes, nobodys.Nodes, func(a, b *syntax.Node) bool { return a.String() == b.String() }) {
		return nil
	}
	return fmt.Errorf("nothing was changed: keepalived is running with -i %s, and %s has lines that depend on this ID. "+
		"solovip uses the host name instead: replace @%[1]s with @%[3]s in the file on all nodes, and run this again",
		id, file, host)
}
