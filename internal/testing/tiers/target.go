package main

import (
	"errors"
	"slices"
)

// target is what one run selects.
type target string

const (
	targetQuick  target = "quick"
	targetTest   target = "test"
	targetCheck  target = "check"
	targetMore   target = "more"
	targetAll    target = "all"
	targetRace   target = "race"
	targetSearch target = "search"
	targetShake  target = "shake"
)

func parseTarget(word string) (target, error) {
	known := []target{targetQuick, targetTest, targetCheck, targetMore, targetAll, targetRace, targetSearch, targetShake}
	if !slices.Contains(known, target(word)) {
		return "", errors.New("name a target: quick, test, check, more, all, race, search or shake")
	}
	return target(word), nil
}

// choice says whether a test runs. Only the test itself knows whether it is heavy.
type choice int

const (
	never choice = iota
	ifLight
	always
)

func choose(evenIfHeavy, onlyIfLight bool) choice {
	switch {
	case evenIfHeavy:
		return always
	case onlyIfLight:
		return ifLight
	}
	return never
}

// selection is the tests of a target.
type selection struct {
	target target
	rules  table
	source module
}

// of says whether a test runs, with or without the race detector.
func (s selection) of(t test, raced bool) choice {
	is := func(wanted tag) bool { return s.rules.has(t, wanted) }
	if raced && s.target != targetRace {
		return choose(s.target == targetAll && is(tagRaced), false)
	}
	quick := is(tagQuick) && !is(tagSlow)
	switch s.target {
	case targetQuick:
		return choose(false, quick)
	case targetTest:
		return choose(is(tagMain), quick)
	case targetCheck:
		return choose(is(tagMain), true)
	case targetMore:
		return choose(!is(tagLate), true)
	case targetAll, targetShake:
		return always
	case targetSearch:
		return choose(is(tagSearch), false)
	case targetRace:
		if raced {
			return choose(is(tagRace) || is(tagRaced), s.source.concurrent[t.pkg])
		}
	}
	return never
}

// lightJobs returns the jobs of the first stage.
func (s selection) lightJobs() (jobs []job) {
	for _, raced := range []bool{false, true} {
		for _, t := range s.source.tests {
			if s.of(t, raced) != never {
				jobs = withTest(jobs, kind{pkg: t.pkg, raced: raced}, t.name)
			}
		}
	}
	for _, t := range s.source.tests {
		isPortable := s.rules.has(t, tagQuick) || s.rules.has(t, tagARM64)
		if s.target == targetSearch && isPortable {
			jobs = withTest(jobs, kind{pkg: t.pkg, arm64: true}, t.name)
		}
	}
	return jobs
}

// heavyJobs returns the jobs for the tests that have skipped in a job of the first stage, and those tests that no target runs.
func (s selection) heavyJobs(light outcome) (jobs []job, orphans []test) {
	if light.job.arm64 {
		return nil, nil
	}
	for _, name := range light.job.tests {
		t := test{pkg: light.job.pkg, name: name}
		heavy, hasSkipped := light.heavy[name]
		switch {
		case heavy.searchOnly && !s.rules.has(t, tagSearch):
			orphans = append(orphans, t)
		case heavy.searchOnly && s.target != targetSearch && s.target != targetShake:
		case hasSkipped && s.of(t, light.job.raced) == always:
			k := light.job.kind
			k.stage = stageOf(heavy.class, k.raced)
			k.searchOnly = heavy.searchOnly
			jobs = withTest(jobs, k, name)
		}
	}
	return jobs, orphans
}
