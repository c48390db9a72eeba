package main

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

//go:embed tiers.txt
var tableText string

func main() {
	passed, err := run(context.Background(), tableText, os.Args[1:], os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "tiers:", err)
	}
	if !passed {
		os.Exit(1)
	}
}

// run runs the tests of the target that args names. The error is for a run that could not begin, or whose times could not be saved.
func run(ctx context.Context, tableText string, args []string, out io.Writer) (passed bool, err error) {
	flags := flag.NewFlagSet("tiers", flag.ContinueOnError)
	only := flags.String("only", "", "run only the tests whose \"PACKAGE NAME\" matches this `regexp`")
	budget := flags.Duration("budget", 0, "repeat the computations until the run has lasted this long")
	longest := flags.Int("longest", 10, "print the times of so many tests")
	times := flags.String("times", "", "write the time of each test to this `file`")
	without := flags.String("without", "", "leave out the tests in this `file`, which -times has written")
	base := flags.String("base", "", "run only the tests that have changed since this `commit`")
	sample := flags.Int("sample", 0, "shake only so many of the tests, drawn at random")
	var shake shaker
	flags.IntVar(&shake.rounds, "rounds", 10, "how often shake runs each test")
	flags.Uint64Var(&shake.seed, "seed", rand.Uint64N(1e9), "the seed of shake's sample and pauses")
	if err := flags.Parse(args); err != nil {
		return false, err
	}
	chosen, err := selectHere(ctx, tableText, flags.Arg(0), *only)
	if err != nil {
		return false, err
	}
	if *without != "" {
		done, err := alreadyRun(*without)
		if err != nil {
			return false, err
		}
		chosen.source.tests = slices.DeleteFunc(chosen.source.tests, func(t test) bool { return done[t] })
	}
	if *base != "" {
		changed, err := changedTests(ctx, *base)
		if err != nil {
			return false, err
		}
		chosen.source.tests = slices.DeleteFunc(chosen.source.tests, func(t test) bool { return !slices.Contains(changed, t) })
		if len(chosen.source.tests) == 0 {
			fmt.Fprintf(out, "No test has changed since %s. Name an earlier commit with BASE, or the tests with ONLY.\n", *base)
			return true, nil
		}
	}
	if *sample > 0 {
		chosen.source.tests = shake.sample(chosen.source.tests, *sample)
	}
	progress := &report{out: out, begin: time.Now(), longest: *longest, verbose: slices.Contains(flags.Args(), "-v")}
	r := runner{chosen: chosen, workshop: workshop{mode: load.All, flags: flags.Args()[1:]}, report: progress}
	if err := r.runTarget(ctx, shake, *budget); err != nil {
		return false, err
	}
	if *times != "" {
		err = saveTimes(*times, r.report.longestFirst())
	}
	return r.report.finish(os.Getenv("CI") == "true") && err == nil, err
}

// runTarget runs the chosen tests, in a temporary directory that they share.
func (r runner) runTarget(ctx context.Context, shake shaker, budget time.Duration) error {
	shared, err := os.MkdirTemp("", "solovip-tests-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(shared)
	r.workshop.shared = shared
	if r.chosen.target == targetSearch {
		r.workshop.mode = load.Search
	}
	stop := r.report.remind(30 * time.Second)
	if r.chosen.target == targetShake {
		r.runShaken(ctx, shake)
	} else {
		r.runStages(ctx, budget)
	}
	stop()
	r.report.addRaces(r.workshop.races() + ".*")
	return nil
}

// selectHere returns the tests of a target for the module in the working directory.
func selectHere(ctx context.Context, tableText, targetName, only string) (selection, error) {
	want, err := parseTarget(targetName)
	if err != nil {
		return selection{}, err
	}
	filter, err := regexp.Compile(only)
	if err != nil {
		return selection{}, fmt.Errorf("-only: %w", err)
	}
	rules, err := parseTable(tableText)
	if err != nil {
		return selection{}, err
	}
	source, err := readModule(ctx, ".")
	if err != nil {
		return selection{}, err
	}
	if err := rules.check(source.tests); err != nil {
		return selection{}, err
	}
	source.tests = slices.DeleteFunc(source.tests, func(t test) bool { return !filter.MatchString(t.pkg + " " + t.name) })
	return selection{target: want, rules: rules, source: source}, nil
}
