package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/provision"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/witnessd"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/witness/etcd"
)

func witnessCommand() *cli.Command {
	c := daemonCommand("witness", runWitness)
	c.Subcommands = []*cli.Command{witnessSetupCommand()}
	return c
}

// runWitness runs the witness until it is stopped or fails. As a service it rests after errors in the configuration, as a node does.
func runWitness(c *cli.Context, given launch.Options) error {
	own.SpareMemory()
	opt := member.Options{
		File: given.File, ConfigID: given.ConfigID, RunDir: given.RunDir, StateDir: given.StateDir,
		Version: version, Logger: given.Logger, Keepalived: given.Keepalived,
	}
	for {
		ctx, reload, stop := catchSignals(c.Context, opt.Logger, c.App.ErrWriter)
		opt.Reload = reload
		err := witnessd.Run(ctx, opt)
		stop()
		if !errors.Is(err, member.ErrConfig) || !launch.ServiceRests(opt.StateDir, opt.File) {
			return err
		}
	}
}

// setupLimit is the time limit of a setup: etcd may be slow or unreachable.
const setupLimit = time.Minute

func witnessSetupCommand() *cli.Command {
	return &cli.Command{
		Name: "setup",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "use-file", Aliases: []string{"f"}, Value: launch.DefaultFile, Usage: "read the cluster and witness blocks from `FILE`"},
			launch.ConfigIDFlag(),
			&cli.StringFlag{Name: "user", EnvVars: []string{"ETCDCTL_USER"}, Usage: "`USER:PASSWORD` of an etcd administrator, as for " +
				"etcdctl"},
			&cli.StringFlag{Name: "cert", EnvVars: []string{"ETCDCTL_CERT"}, Usage: "certificate `FILE` of an etcd administrator, " +
				"instead of a password (default: cert_file)"},
			&cli.StringFlag{Name: "key", EnvVars: []string{"ETCDCTL_KEY"}, Usage: "key `FILE` for that certificate"},
			&cli.BoolFlag{Name: "enable-auth", Usage: "turn on etcd's authentication; every client of this etcd then needs an etcd user"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only report what would be done"},
		},
		Action: setUpWitness,
	}
}

func setUpWitness(c *cli.Context) error {
	cfg, err := loadConfig(c, c.String("use-file"))
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	if cfg.Bucket != nil && !c.Bool("dry-run") {
		return provision.Host{Out: c.App.Writer}.TestBucket(c.Context, cfg.Bucket)
	}
	if cfg.Witness == nil {
		return cli.Exit(c.String("use-file")+" has no witness block, so there is no etcd to set up", exitUsage)
	}
	user, password, _ := strings.Cut(c.String("user"), ":")
	ctx, cancel := wait.Limit{Name: "the time limit for the setup", Time: setupLimit}.Within(c.Context)
	defer cancel()
	return wait.Named(ctx, witnessd.Setup(ctx, cfg, etcd.Setup{
		Config: etcd.Config{CertFile: c.String("cert"), KeyFile: c.String("key")},
		User:   user, Password: password,
		Enable: c.Bool("enable-auth"), DryRun: c.Bool("dry-run"),
		Say: func(text string) { _, _ = fmt.Fprintln(c.App.Writer, text) }, // there is nowhere else to report an error
	}))
}
