package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/solovip/solovip/internal/testing/release"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	documented := []string{"./config", "./control", "./health", "./status", "./vrrp"}
	last, err := release.Newest()
	if err != nil {
		return err
	}
	source, err := last.Source(ctx)
	if err != nil {
		return err
	}
	released, err := readAPI(ctx, source, documented...)
	if err != nil {
		return err
	}
	current, err := readAPI(ctx, ".", documented...)
	if err != nil {
		return err
	}
	changelog, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		return err
	}
	if broken := unannounced(released, current, string(changelog)); len(broken) > 0 {
		return fmt.Errorf("these changes break programs that were written against release %s. Undo them, or give each name in "+
			"backticks in the newest section of CHANGELOG.md, with its replacement:\n  %s", last.Number, strings.Join(broken, "\n  "))
	}
	fmt.Printf("api: each of the %d names of release %s is unchanged, or is in the changelog\n", len(released), last.Number)
	return nil
}

// unannounced describes each name of the released API that is gone or has changed, and that the changelog's newest section does not
// mention.
func unannounced(released, current api, changelog string) (broken []string) {
	_, newest, _ := strings.Cut(changelog, "\n## ")
	newest, _, _ = strings.Cut(newest, "\n## ")
	for _, name := range slices.Sorted(maps.Keys(released)) {
		switch now, exists := current[name]; {
		case now == released[name], strings.Contains(newest, "`"+name+"`"):
		case exists:
			broken = append(broken, fmt.Sprintf("%s was %s, and is now %s", name, released[name], now))
		default:
			broken = append(broken, name+" is gone")
		}
	}
	return broken
}
