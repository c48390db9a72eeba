package settings

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strconv"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// ID returns the ID of a check: a description and a hash of all its settings. Checks with the same settings have the
// same ID, wherever they are configured. Alpha is not included, because it belongs to the real server.
func ID(c virtual.Checker) lvs.CheckID {
	c.Alpha = false
	text, err := json.Marshal(&c) // it omits positions in the configuration file
	if err != nil {
		panic("internal error: cannot encode a health check as JSON: " + err.Error())
	}
	// JSON omits the port of Bind if there is no address.
	hashed := append(append(make([]byte, 0, 512), c.Check.Keyword()...), ' ')
	sum := sha256.Sum256(strconv.AppendUint(append(append(hashed, text...), ' '), uint64(c.Bind.Port()), 10))
	return lvs.CheckID(c.Check.Keyword() + " " + about(c) + " #" + hex.EncodeToString(sum[:4]))
}
