package launch

import "github.com/urfave/cli/v2"

// rememberNames makes flags compute their names once. The library asks each flag for them once for each other flag, and runs a
// regular expression each time. With the forty flags of a node that was a fifth of the start of each process.
func rememberNames(flags []cli.Flag) {
	for i, f := range flags {
		switch f := f.(type) {
		case *cli.BoolFlag:
			flags[i] = &namedBool{f, f.Names()}
		case *cli.StringFlag:
			flags[i] = &namedString{f, f.Names()}
		}
	}
}

type namedBool struct {
	*cli.BoolFlag
	names []string
}

func (f *namedBool) Names() []string { return f.names }

type namedString struct {
	*cli.StringFlag
	names []string
}

func (f *namedString) Names() []string { return f.names }
