package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// options say which conditions are taken out.
type options struct {
	packages []string
	folders  []string // of the tests; none: the usual ones
	match    *regexp.Regexp
	sample   int // 0: all
	seed     uint64
	verbose  bool
}

var errUnnoticed = errors.New("give each of these a test, or delete it with an argument")

func main() {
	err := command()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "conditions:", err)
	if errors.Is(err, errUnnoticed) {
		os.Exit(1)
	}
	os.Exit(2)
}

func command() error {
	o := options{match: new(regexp.Regexp)}
	flag.IntVar(&o.sample, "sample", 20, "how many conditions to draw; 0: all")
	flag.Uint64Var(&o.seed, "seed", 1, "the same seed draws the same conditions from the same source")
	flag.TextVar(o.match, "match", regexp.MustCompile(""), "draw only conditions whose 'FILE:LINE: TEXT' matches this `regexp`")
	flag.BoolVar(&o.verbose, "v", false, "also list the conditions that an assertion notices")
	folders := flag.String("tests", "", "run only the light tests of these `folders`, separated by commas")
	flag.Parse()
	o.packages = flag.Args()
	if len(o.packages) == 0 || o.sample < 0 {
		return errors.New("name a package and a sample of 0 or more, as in: conditions -sample 20 ./node/permission")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	o.folders = strings.FieldsFunc(*folders, func(r rune) bool { return r == ',' })
	return run(ctx, o, os.Stdout)
}

// run takes the conditions out, and prints what the tests miss.
func run(ctx context.Context, o options, out io.Writer) error {
	packages, err := listPackages(ctx, o.packages...)
	if err != nil {
		return err
	}
	var all []condition
	for _, p := range packages {
		for _, name := range p.GoFiles {
			found, err := conditionsOf(filepath.Join(p.Dir, name))
			if err != nil {
				return err
			}
			all = append(all, found...)
		}
	}
	drawn := draw(all, o)
	if len(drawn) == 0 {
		return fmt.Errorf("none of the %d conditions in these packages matches %q", len(all), o.match)
	}
	fmt.Fprintf(out, "taking out %d of %d conditions, seed %d\n", len(drawn), len(all), o.seed)

	dir, err := os.MkdirTemp("", "solovip-conditions-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := writeOverlay(dir, packages, all)
	if err != nil {
		return err
	}
	tests, err := buildTests(ctx, o.folders, packages, overlay)
	if err != nil {
		return err
	}
	outcomes, err := try(ctx, tests, drawn)
	if err != nil {
		return err
	}
	return report(out, all, outcomes, o.verbose)
}

// report lists the conditions that no assertion notices, or all of them, and counts them by their endings.
func report(out io.Writer, all []condition, outcomes []outcome, verbose bool) error {
	count := map[ending]int{}
	for _, result := range outcomes {
		count[result.ending]++
		if verbose || result.ending != failed {
			fmt.Fprintf(out, "%v  [%v]\n", all[result.number], result)
		}
	}
	fmt.Fprintf(out, "the tests notice %d of %d: %d by an assertion, %d by a panic, %d by a timeout\n",
		len(outcomes)-count[passed], len(outcomes), count[failed], count[panicked], count[timedOut])
	if count[passed] > 0 {
		return errUnnoticed
	}
	return nil
}

// try returns the outcome of each drawn condition.
func try(ctx context.Context, tests []*test, drawn []int) ([]outcome, error) {
	err := onEachCore(ctx, len(tests), func(ctx context.Context, i int) error { return tests[i].survey(ctx) })
	if err != nil {
		return nil, err
	}
	slices.SortFunc(tests, func(a, b *test) int { return cmp.Compare(a.took, b.took) })
	outcomes := make([]outcome, len(drawn))
	err = onEachCore(ctx, len(drawn), func(ctx context.Context, i int) (err error) {
		outcomes[i], err = takeOut(ctx, tests, drawn[i])
		return err
	})
	return outcomes, err
}

// onEachCore does count jobs side by side, and returns the first error.
func onEachCore(ctx context.Context, count int, job func(ctx context.Context, i int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i := range count {
		group.Go(func() error { return job(ctx, i) })
	}
	return group.Wait()
}
