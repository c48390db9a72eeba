package lab

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/lab/scenario"
)

// The everyday faults are hundreds of runs that mostly wait, so many of them run at once.
const (
	everydayEach  = 8                      // runs at once per processor
	everydayRarer = 10                     // the oracle looks so many times less often
	startsApart   = 500 * time.Millisecond // starting costs the most
)

// collection returns the scenarios among which the flags choose.
func collection(c *cli.Context) []scenario.Scenario {
	if c.Bool("everyday") {
		return scenario.Everyday()
	}
	return scenario.Shipped()
}

// everyday gives the flags the defaults of --everyday, if that is set.
func everyday(c *cli.Context) error {
	if !c.Bool("everyday") {
		return nil
	}
	if os.Geteuid() != 0 {
		return errors.New("--everyday needs root, because keepalived does not run check scripts in an unprivileged user namespace")
	}
	for flag, value := range map[string]string{
		"system": "keepalived,lease,quorum,bucket", "repeat": "3", "brief": "true", "jobs": strconv.Itoa(everydayEach * runtime.NumCPU()),
	} {
		if c.IsSet(flag) {
			continue
		}
		if err := c.Set(flag, value); err != nil {
			return fmt.Errorf("cannot set --%s: %w", flag, err)
		}
	}
	return nil
}
