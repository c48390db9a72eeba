package main

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// tag is the first word of a line in tiers.txt, which describes each.
type tag string

const (
	tagQuick  tag = "quick"
	tagSlow   tag = "slow"
	tagARM64  tag = "arm64"
	tagMain   tag = "main"
	tagLate   tag = "late"
	tagRace   tag = "race"
	tagRaced  tag = "raced"
	tagSearch tag = "search"
)

// test is a test function.
type test struct {
	pkg  string // the folder, relative to the root
	name string
}

// rule gives a tag to tests. Both parts of its pattern are as for path.Match.
type rule struct {
	line    int
	tag     tag
	pattern test
}

// matches is false for a malformed pattern.
func (r rule) matches(t test) bool {
	inPackage, _ := path.Match(r.pattern.pkg, t.pkg)
	named, _ := path.Match(r.pattern.name, t.name)
	return inPackage && named
}

// table is what tiers.txt says.
type table []rule

func parseTable(text string) (table, error) {
	var rules table
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		patterns, err := parsePatterns(tag(words[0]), words[1:])
		if err != nil {
			return nil, fmt.Errorf("tiers.txt:%d: %w", i+1, err)
		}
		for _, pattern := range patterns {
			rules = append(rules, rule{line: i + 1, tag: tag(words[0]), pattern: pattern})
		}
	}
	return rules, nil
}

func parsePatterns(of tag, words []string) (patterns []test, err error) {
	switch of {
	case tagQuick, tagARM64:
		for _, pkg := range words {
			patterns = append(patterns, test{pkg: pkg, name: "*"})
		}
	case tagSlow, tagMain, tagLate, tagRace, tagRaced, tagSearch:
		if len(words) < 2 {
			return nil, errors.New("write a tag, a package and its tests")
		}
		for _, name := range words[1:] {
			patterns = append(patterns, test{pkg: words[0], name: name})
		}
	default:
		return nil, fmt.Errorf("%q is no tag: write quick, slow, arm64, main, late, race, raced or search", of)
	}
	return patterns, nil
}

func (rules table) has(t test, wanted tag) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.tag == wanted && r.matches(t) })
}

// check returns an error for each rule that matches none of the tests.
func (rules table) check(tests []test) error {
	var stale []error
	for _, r := range rules {
		if !slices.ContainsFunc(tests, r.matches) {
			err := fmt.Errorf("tiers.txt:%d: %s has no test %s: correct or remove the name", r.line, r.pattern.pkg, r.pattern.name)
			stale = append(stale, err)
		}
	}
	return errors.Join(stale...)
}
