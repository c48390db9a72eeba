package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/daemon"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/async/wait"
)

func nodeCommand() *cli.Command {
	c := daemonCommand("node", runNode)
	c.Flags = launch.NodeFlags()
	return c
}

// daemonCommand returns the command of a daemon.
func daemonCommand(name string, runDaemon func(*cli.Context, launch.Options) error) *cli.Command {
	return &cli.Command{
		Name:  name,
		Flags: launch.DaemonFlags(),
		Action: func(c *cli.Context) error {
			if c.Bool(launch.ConfigTestFlag) {
				return configTest(c, func() error { return checkConfig(c, c.String("use-file"), false) })
			}
			opt, err := launch.ReadOptions(c)
			if err != nil {
				return err
			}
			err = runDaemon(c, opt)
			if errors.Is(err, member.ErrConfig) {
				return cli.Exit(err, exitUsage) // a restart would not help
			}
			return err
		},
	}
}

// daemonOptions returns the options for package daemon.
func daemonOptions(opt launch.Options) daemon.Options {
	return daemon.Options{File: opt.File, RunDir: opt.RunDir, StateDir: opt.StateDir, ConfigID: opt.ConfigID, Version: version, Logger: opt.Logger, Keepalived: opt.Keepalived}
}

// catchSignals returns a context that ends with the first SIGTERM or SIGINT, and a channel that receives a value
// for SIGHUP. A second SIGTERM or SIGINT ends the program at once. Then the gate and the lifetimes of the addresses
// do what an orderly stop would have done.
func catchSignals(parent context.Context, log *slog.Logger, errOut io.Writer) (ctx context.Context, reload <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	signals := make(chan os.Signal, 4)
	wishes := make(chan struct{}, 1) // several waiting SIGHUPs are one reload
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case s := <-signals:
				switch {
				case s == syscall.SIGHUP:
					wait.Wake(wishes)
				case ctx.Err() == nil:
					log.Info("received a signal: shutting down cleanly; a second signal exits at once", "signal", s.String())
					cancel()
				default:
					log.Error("received a second signal: exiting without releasing the VIPs", "signal", s.String())
					launch.Flush(errOut)
					os.Exit(exitFailed)
				}
			case <-done:
				return
			}
		}
	}()
	return ctx, wishes, func() {
		signal.Stop(signals)
		close(done)
		<-ended
		cancel()
	}
}
