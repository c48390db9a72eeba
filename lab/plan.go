package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/internal/text/nearest"
	"github.com/solovip/solovip/lab/scenario"
)

// plan turns the arguments into the runs to make.
func plan(c *cli.Context) (program, error) {
	seed := c.Uint64("seed")
	if seed == 0 {
		seed = uint64(rand.Uint32())
	}
	if err := everyday(c); err != nil {
		return program{}, err
	}
	chosen, err := choose(c, soak(seed, c.Duration("soak")))
	if err != nil {
		return program{}, err
	}
	named := c.Args().Present()
	systems, err := chooseSystems(c.StringSlice("system"), named, c.Bool("keepalived"))
	if err != nil {
		return program{}, err
	}
	if c.Int("repeat") < 1 || c.Int("jobs") < 1 {
		return program{}, errors.New("--repeat and --jobs must be at least 1")
	}
	p := program{jobs: c.Int("jobs"), limit: c.Float64("ratio")}
	for _, s := range chosen {
		if window := c.Duration("window"); window > 0 {
			s = s.Lasting(window)
		}
		missing := slices.IndexFunc(systems, func(system scenario.System) bool { return !s.On(system) })
		switch {
		case missing >= 0 && named:
			return program{}, fmt.Errorf("scenario %s cannot run on %s, because it has no expect section for that system; "+
				"set --system to one of: %s", s.Name, systems[missing], systemNames(s.On))
		case missing >= 0 && c.Bool("compare"):
			continue
		}
		// Alternate between the systems, so that other load on this machine affects all of them.
		for n := range c.Int("repeat") {
			for _, system := range systems {
				if s.On(system) {
					p.runs = append(p.runs, newRun(s, system, n+1, seed+uint64(n)))
				}
			}
		}
	}
	if len(p.runs) == 0 {
		return program{}, errors.New("none of the selected scenarios can run on the selected systems: choose a different --system")
	}
	for _, r := range p.runs {
		r.machine = r.machine || c.Bool("machine")
		if r.machine && c.Bool("keep") {
			return program{}, fmt.Errorf("--keep cannot be used with %s, "+
				"because this scenario runs in a virtual machine that is removed after the run", r.Scenario)
		}
	}
	return p, p.useBinary(c.String("binary"), c.Bool("keep"))
}

// systemNames returns the names of the wanted systems, separated by commas.
func systemNames(wanted func(scenario.System) bool) string {
	var names []string
	for _, system := range scenario.Systems() {
		if wanted(system) {
			names = append(names, string(system))
		}
	}
	return strings.Join(names, ", ")
}

// choose adds the named scenarios to those that are chosen already, and all those whose names match if asked for.
func choose(c *cli.Context, chosen []scenario.Scenario) ([]scenario.Scenario, error) {
	names, match := c.Args().Slice(), c.String("match")
	if c.Bool("all") || c.Bool("everyday") && len(names) == 0 || match != "" {
		pattern, err := regexp.Compile(match)
		if err != nil {
			return nil, fmt.Errorf("invalid value for --match: %w", err)
		}
		for _, s := range collection(c) {
			if pattern.MatchString(s.Name) {
				chosen = append(chosen, s)
			}
		}
	}
	for _, name := range names {
		s, err := find(name)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, s)
	}
	switch {
	case len(chosen) == 0 && match != "":
		return nil, fmt.Errorf("no scenario matches %q (see: solovip lab list)", match)
	case len(chosen) == 0:
		return nil, errors.New("name a scenario (see: solovip lab list), or use --all, --match or --soak")
	}
	return chosen, nil
}

// find returns the scenario with this name, or the one in this file. A name has no dot and no slash.
func find(name string) (scenario.Scenario, error) {
	if strings.ContainsAny(name, "./") {
		text, err := os.ReadFile(name)
		if err != nil {
			return scenario.Scenario{}, fmt.Errorf("cannot read a scenario: %w", err)
		}
		return scenario.Parse(name, string(text))
	}
	if s, ok := findRandom(name); ok {
		return s, nil
	}
	s, ok := scenario.Find(name)
	if !ok {
		var have []string
		for _, s := range slices.Concat(scenario.Shipped(), scenario.Everyday()) {
			have = append(have, s.Name)
		}
		remedy := "the available scenarios are: " + strings.Join(have, ", ")
		if near := nearest.Word(name, have); near != "" {
			remedy = fmt.Sprintf("did you mean %q?", near)
		}
		return scenario.Scenario{}, fmt.Errorf("there is no scenario %q; %s", name, remedy)
	}
	return s, nil
}

// chooseSystems returns the systems with the given names. The default is lease, and also quorum and bucket if no
// scenario is named: then scenarios that a system does not play are left out.
func chooseSystems(names []string, named, keepalived bool) ([]scenario.System, error) {
	if len(names) == 0 {
		names = []string{string(scenario.Lease)}
		if !named {
			names = append(names, string(scenario.Quorum), string(scenario.Bucket))
		}
	}
	if keepalived {
		names = append(names, string(scenario.Keepalived))
	}
	var systems []scenario.System
	for _, name := range names {
		system := scenario.System(name)
		if !slices.Contains(scenario.Systems(), system) {
			return nil, fmt.Errorf("unknown system %q; use one of: %s", name, systemNames(func(scenario.System) bool { return true }))
		}
		if !slices.Contains(systems, system) {
			systems = append(systems, system)
		}
	}
	return systems, nil
}
