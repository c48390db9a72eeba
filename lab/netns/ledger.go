package netns

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/lab/scenario"
)

// ledgers returns the fencings in the nodes' ledgers as "NODE:CAUSE", sorted by node. An unreadable ledger is an error,
// because it may have some.
func (p *player) ledgers() ([]string, error) {
	var found []string
	for _, node := range p.job.Scenario.Named(scenario.Node) {
		causes, err := fencings(filepath.Join(p.net.hosts[node.Name].stateDir(), "ledger", "fencings.jsonl"))
		if err != nil {
			return nil, fmt.Errorf("cannot read the fencing history of %s: %w", node.Name, err)
		}
		for _, cause := range causes {
			found = append(found, node.Name+":"+cause)
		}
	}
	slices.Sort(found)
	return found, nil
}

// fencings returns the causes in a ledger file, by the fencing's ID.
func fencings(file string) (map[string]string, error) {
	causes := map[string]string{}
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return causes, nil // no fencing was ever written
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var record struct{ ID, Cause string }
		if json.Unmarshal(lines.Bytes(), &record) == nil && record.ID != "" {
			causes[record.ID] = record.Cause // the last line about a fencing counts
		}
	}
	return causes, lines.Err()
}
