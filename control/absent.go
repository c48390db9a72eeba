package control

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/solovip/solovip/internal/host/unitname"
)

// unitConf is the file that solovip's units read.
const unitConf = "/etc/solovip/solovip.conf"

// startRemedy says what to do on a host on which no node runs.
func startRemedy() string {
	switch {
	case unitname.Unit() == unitname.KeepalivedUnit:
		return "start it with 'systemctl start keepalived', or name another directory with --run-dir. " +
			"If it does not start, 'journalctl -u keepalived' says why"
	case unconfigured(unitConf): // solovip would serve nothing in keepalived's place
		return "nothing is configured in " + unitConf + " yet, so leave keepalived running if it serves. " +
			"Run 'solovip init NAME=ADDRESS NAME=ADDRESS' on a third host, then run the 'solovip join' that it prints on each node. " +
			"If solovip has another file, start it with that one, or name another directory with --run-dir"
	}
	return "start it with 'systemctl enable --now solovip', on a witness with 'systemctl enable --now solovip-witness', " +
		"or name another directory with --run-dir. It does not start beside keepalived: 'systemctl disable --now keepalived' first. " +
		"If it does not start, 'journalctl -u solovip -u solovip-witness' says why"
}

// unconfigured reports whether the file is missing, or has only comments, as the package installs it.
func unconfigured(file string) bool {
	text, err := os.ReadFile(file)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' && line[0] != '!' {
			return false
		}
	}
	return true
}
