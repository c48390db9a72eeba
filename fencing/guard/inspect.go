package guard

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
)

// Blindness is something of a service that its guard cannot see.
type Blindness struct{ Text, Remedy string }

// Inspect returns what the guard would not see of its service on this host. It starts and stops nothing. An error means that systemd
// could not be asked.
func Inspect(ctx context.Context, cfg Config) ([]Blindness, error) {
	if cfg.Systemd == "" {
		return inspectCommands(cfg), nil
	}
	c, err := cfg.Units(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	s, err := survey(ctx, c, cfg.Systemd)
	if err != nil {
		return nil, err
	}
	var all []Blindness
	if len(s.loose) > 0 {
		all = append(all, Blindness{cfg.Systemd + " starts " + strings.Join(s.loose, ", ") + ", but does not stop it", "if that is part of the service, give it PartOf=" + cfg.Systemd})
	}
	processes, _ := new(offspring).look(s) // without privileges they may be hidden
	switch {
	case cfg.Status.isSet():
	case s.nameless:
		all = append(all, Blindness{cfg.Systemd + " runs a container without a fixed name: solovip cannot see or kill it", "give the container a --name in the unit"})
	case s.hollow() && len(processes) == 0:
		all = append(all, Blindness{
			cfg.Systemd + " has no process and no member unit: solovip cannot see whether its service is up or has stopped",
			`guard the unit that has the processes, or add status "COMMAND", which exits with 0 while the service is up`,
		})
	}
	return all, nil
}

// inspectCommands finds a start command that has another program run the service.
func inspectCommands(cfg Config) []Blindness {
	words := strings.Fields(strings.Join(cfg.Start.Args, " "))
	_, container := containersOf(words)
	manager := func(w string) bool {
		return slices.Contains([]string{"systemctl", "service", "invoke-rc.d"}, filepath.Base(w))
	}
	if cfg.Status.isSet() || cfg.PIDFile != "" || !container && !slices.ContainsFunc(words, manager) {
		return nil
	}
	return []Blindness{{
		"another program starts the service: solovip cannot see whether it is up or has stopped",
		`write systemd UNIT instead of the commands, or add status "COMMAND", which exits with 0 while the service is up`,
	}}
}
