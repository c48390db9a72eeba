package settings

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// ID returns the ID of a check: a description and a hash of all its settings. Checks with the same settings have the
// same ID, wherever they are configured. Alpha is not included, because it belongs to the real server.
func ID(c virtual.Checker) lvs.CheckID {
	c.Alpha = false
	text, err := json.Marshal(c) // it omits positions in the configuration file
	if err != nil {
		panic("settings: a checker without a JSON form: " + err.Error())
	}
	// JSON omits the port of Bind if there is no address.
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", c.Check.Keyword(), text, c.Bind.Port()))
	return lvs.CheckID(fmt.Sprintf("%s %s #%x", c.Check.Keyword(), about(c), sum[:4]))
}
