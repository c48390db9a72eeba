package mesh

import (
	"bytes"
	"fmt"
)

// LoadKey reads a key file that has one key. It refuses the file of a cluster that has changed its key, or is changing
// it: one key is not enough to take part there.
//
// Deprecated: Use [LoadKeys].
func LoadKey(path string) ([]byte, error) {
	keys, err := LoadKeys(path)
	if err != nil {
		return nil, err
	}
	if keys.Turning() || !bytes.Equal(keys.First, keys.Seal) {
		return nil, fmt.Errorf("mesh key file %s has more than one key: read it with LoadKeys", path)
	}
	return keys.Seal, nil
}
