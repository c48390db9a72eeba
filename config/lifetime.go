package config

import (
	"math"
	"strconv"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// permanentVIPs reads permanent_vips.
type permanentVIPs struct {
	on    bool
	value syntax.Word
}

func (p *permanentVIPs) read(r *reading.Reader, value syntax.Word) {
	p.value = value
	switch value.Text {
	case "on", "true", "yes":
		p.on = true
	case "off", "false", "no":
		p.on = false
	default:
		r.Fail(value, "use on or off", "permanent_vips %s is neither on nor off", quote(value.Text))
	}
}

// finish makes the VIPs permanent, unless the configuration relies on their lifetimes.
func (p *permanentVIPs) finish(r *reading.Reader, cfg *Config) {
	const why = "if the daemon froze or was killed, nothing would remove VIPs that never expire"
	switch {
	case !p.on:
	case cfg.Fencing.Gate == GateLifetime:
		r.Fail(p.value, "remove the line, or set gate to on", "permanent_vips does not work with gate lifetime: %s", why)
	case cfg.Cluster != nil && !cfg.Permits():
		r.Fail(p.value, "remove the line, or add a witness to the cluster", "permanent_vips does not work in mode veto: %s", why)
	default:
		cfg.Process.Permanent = true
	}
}

// readPreferred reads the value of preferred_lft.
func readPreferred(r *reading.Reader, value syntax.Word) time.Duration {
	if value.Text == "forever" {
		return math.MaxInt64
	}
	seconds, err := strconv.ParseUint(value.Text, 10, 32)
	if err != nil {
		r.Advise(value, "use a whole number of seconds, or forever",
			"preferred_lft %s is not a time in seconds: 0 is used, which marks the address as deprecated", quote(value.Text))
		return 0
	}
	return time.Duration(seconds) * time.Second
}
