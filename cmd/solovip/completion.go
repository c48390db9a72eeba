package main

import (
	"context"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
)

// completions returns what could follow the words of a command line. If the last word is a flag, it is still being typed.
func completions(ctx context.Context, commands []*cli.Command, words []string) (all []string) {
	last := ""
	if n := len(words) - 1; n >= 0 && strings.HasPrefix(words[n], "-") {
		words, last = words[:n], words[n]
	}
	command := &cli.Command{Subcommands: commands}
	given := 0 // arguments
	for i, w := range words {
		switch next := find(command.Subcommands, w); {
		case next != nil && given == 0:
			command = next
		case !strings.HasPrefix(w, "-") && (i == 0 || !strings.HasPrefix(words[i-1], "-") || !takesValue(command, words[i-1])):
			given++
		}
	}
	if last != "" {
		for _, f := range command.Flags {
			if v, ok := f.(cli.VisibleFlag); ok && v.IsVisible() {
				all = append(all, "--"+f.Names()[0])
			}
		}
		return append(all, "--help")
	}
	if n := len(words); n > 0 && strings.HasPrefix(words[n-1], "-") && takesValue(command, words[n-1]) {
		return nil
	}
	for _, c := range command.Subcommands {
		if !c.Hidden {
			all = append(all, c.Name)
		}
	}
	wanted := strings.Fields(command.ArgsUsage)
	switch {
	case given >= len(wanted):
	case wanted[given] == strings.ToLower(wanted[given]):
		all = append(all, strings.Split(wanted[given], "|")...)
	case strings.Contains(wanted[given], "GROUP"):
		all = append(all, claimsHere(ctx)...)
	}
	return all
}

// claimsHere returns the names of the claims of the node on this host, if it answers soon.
func claimsHere(ctx context.Context) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	client, err := control.Dial(launch.DefaultRunDir)
	if err != nil {
		return nil
	}
	s, err := client.Snapshot(ctx)
	if err != nil {
		return nil
	}
	for _, c := range s.Claims {
		names = append(names, c.Name)
	}
	return names
}
