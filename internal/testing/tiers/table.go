package main

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// tier says how often a test runs. tiers.txt describes the tiers.
type tier int

const (
	tierQuick tier = iota
	tierTest
	tierRaced
	tierMore
	tierAll
)

func parseTier(word string) (tier, error) {
	i := slices.Index([]string{"quick", "test", "raced", "more", "all"}, word)
	if i < 0 {
		return 0, fmt.Errorf("%q is no tier: write quick, test, raced, more or all", word)
	}
	return tier(i), nil
}

// target is what one run selects.
type target struct {
	from, to tier
	race     bool // only the concurrent packages, under the race detector
	apart    bool // each tier has its own jobs, so that short stories do not run beside hosts that boot
}

// parseTarget reads the first argument.
func parseTarget(args []string) (target, error) {
	if len(args) > 0 {
		switch args[0] {
		case "quick":
			return target{to: tierQuick}, nil
		case "test":
			return target{to: tierTest}, nil
		case "more":
			return target{from: tierRaced, to: tierMore, apart: true}, nil
		case "all":
			return target{to: tierAll}, nil
		case "race":
			return target{to: tierRaced, race: true}, nil
		}
	}
	return target{}, errors.New("name a target: quick, test, more, all or race")
}

// lane says what may run at the same time as a test. tiers.txt describes the lanes.
type lane string

const (
	waits    lane = "waits"
	crowds   lane = "crowds"
	computes lane = "computes"
	alone    lane = "alone"
)

// rule is a line of the table.
type rule struct {
	line     int
	tier     tier
	lane     lane
	pkg      string   // the folder, relative to the root
	patterns []string // of test names, as for path.Match
}

func parseTable(text string) ([]rule, error) {
	var rules []rule
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if len(words) < 4 {
			return nil, fmt.Errorf("tiers.txt:%d: write a tier, a lane, a package and its tests", i+1)
		}
		r := rule{line: i + 1, lane: lane(words[1]), pkg: words[2], patterns: words[3:]}
		var err error
		if r.tier, err = parseTier(words[0]); err != nil {
			return nil, fmt.Errorf("tiers.txt:%d: %w", r.line, err)
		}
		if !slices.Contains([]lane{waits, crowds, computes, alone}, r.lane) {
			return nil, fmt.Errorf("tiers.txt:%d: %q is no lane: write waits, crowds, computes or alone", r.line, r.lane)
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// job is one run of `go test`: the tests of a package that share a lane.
type job struct {
	pkg   string
	lane  lane
	tests []string
}

// plan returns the jobs of a target, in the order of the rules. A pattern that decides about no test is an error,
// whatever its tier.
func plan(rules []rule, source module, want target) ([]job, error) {
	type jobKey struct {
		pkg  string
		lane lane
		tier tier
	}
	var jobs []job
	index := map[jobKey]int{}
	add := func(t tier, l lane, pkg string, names []string) {
		if t < want.from || t > want.to || want.race && (!source.concurrent[pkg] || l == computes) {
			return
		}
		key := jobKey{pkg: pkg, lane: l}
		if want.apart {
			key.tier = t
		}
		if i, planned := index[key]; planned {
			jobs[i].tests = append(jobs[i].tests, names...)
		} else if len(names) > 0 {
			index[key] = len(jobs)
			jobs = append(jobs, job{pkg, l, names})
		}
	}
	var stale []error
	left := maps.Clone(source.tests)
	for _, r := range rules {
		for _, pattern := range r.patterns {
			var taken []string
			if taken, left[r.pkg] = split(left[r.pkg], pattern); len(taken) == 0 {
				stale = append(stale, fmt.Errorf("tiers.txt:%d: %s has no test %s, or an earlier line has taken it: correct or remove the name", r.line, r.pkg, pattern))
			}
			add(r.tier, r.lane, r.pkg, taken)
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(left)) {
		add(tierRaced, waits, pkg, left[pkg])
	}
	return jobs, errors.Join(stale...)
}

// split returns the names that match a pattern, and the others. A malformed pattern matches none.
func split(names []string, pattern string) (matching, others []string) {
	for _, name := range names {
		if ok, _ := path.Match(pattern, name); ok {
			matching = append(matching, name)
		} else {
			others = append(others, name)
		}
	}
	return matching, others
}
