package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// whence says how an operator finds what an argument stands for.
var whence = map[string]string{ //nolint:gochecknoglobals // a table
	"GROUP":          "'solovip status' shows the resource groups",
	"GROUP|SERVICE":  "'solovip status' shows the resource groups and their services",
	"ADDRESS[:PORT]": "'solovip lvs list' shows the real servers",
	"NAME=ADDRESS":   "for example lb01=10.0.0.11 lb02=10.0.0.12",
	"OLD":            "'solovip member list' shows the members",
	"TOKEN":          "'solovip init' or 'solovip invite' prints a join token on the witness host",
}

// checkArguments refuses a command line with too few or too many arguments. The ArgsUsage of the command says which it takes:
// [FILE] may be left out, NAME... may be repeated, and on|off is one of these words.
func checkArguments(c *cli.Context) error {
	given, wanted := c.Args().Slice(), strings.Fields(c.Command.ArgsUsage)
	if len(given) > 0 && find(c.Command.Subcommands, given[0]) != nil {
		return nil // the Before of a command runs before its subcommands, too
	}
	least, most := 0, len(wanted)
	fits := true
	for i, w := range wanted {
		if !strings.HasPrefix(w, "[") {
			least++
		}
		if strings.HasSuffix(strings.TrimSuffix(w, "]"), "...") {
			most = len(given)
		}
		if words := strings.Split(w, "|"); len(words) > 1 && w == strings.ToLower(w) {
			fits = fits && i < len(given) && slices.Contains(words, given[i])
		}
	}
	switch {
	case fits && len(given) >= least && len(given) <= most:
		return nil
	case len(wanted) == 0:
		return cli.Exit(fmt.Sprintf("unexpected argument %q: '%s --help' shows the usage", given[0], c.Command.HelpName), exitUsage)
	}
	text := fmt.Sprintf("wrong arguments; the usage is '%s %s'", c.Command.HelpName, c.Command.ArgsUsage)
	if more := whence[strings.Trim(wanted[0], "[]")]; more != "" {
		text += ": " + more
	}
	return cli.Exit(text, exitUsage)
}

// claimArgument returns the name that the command line has, or else that of the node's only claim.
func claimArgument(c *cli.Context) (string, error) {
	if c.Args().Present() {
		return c.Args().First(), nil
	}
	s, err := snapshot(c)
	if err != nil {
		return "", err
	}
	claim, err := claimOf(c, s)
	return claim.Name, err
}

// checkClaim returns an error unless the node has a claim of that name. The daemon refuses an unknown name too, but only after the operator
// has been asked to confirm.
func checkClaim(s status.Snapshot, name string) error {
	var names []string
	for _, claim := range s.Claims {
		names = append(names, claim.Name)
	}
	if slices.Contains(names, name) {
		return nil
	}
	return wording.NoSuchClaim(name, strings.Join(names, ", ")).Err()
}

// checkNode is checkClaim for the name of a node. A witness is not one.
func checkNode(s status.Snapshot, name string) error {
	names := []string{s.Node}
	for _, peer := range s.Peers {
		if !peer.Witness {
			names = append(names, peer.Name)
		}
	}
	if slices.Contains(names, name) {
		return nil
	}
	slices.Sort(names)
	return wording.NoSuchNode(name, strings.Join(names, ", ")).Err()
}
