package agent

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// State tells whether a node is switched on. The zero State is Unknown.
type State uint8

// The states.
const (
	Unknown State = iota
	Off
	On
)

// String returns "unknown", "off" or "on".
func (s State) String() string {
	names := [...]string{"unknown", "off", "on"}
	if int(s) < len(names) {
		return names[s]
	}
	return fmt.Sprintf("State(%d)", uint8(s))
}

// The exit statuses of action=status.
const (
	exitOn  = 0
	exitOff = 2
)

// ParseStatus interprets the result of action=status. It returns Unknown if the exit status and the output
// ("Status: OFF") contradict each other. An Off without that line is no proof yet: see [Agent.Status].
func ParseStatus(exit int, output []byte) State {
	state := Unknown
	switch exit {
	case exitOn:
		state = On
	case exitOff:
		state = Off
	}
	if slices.ContainsFunc(statusLines(output), func(said State) bool { return said != state }) {
		return Unknown
	}
	return state
}

// statusLines returns what each line "Status: ..." of an output says.
func statusLines(output []byte) []State {
	var all []State
	for line := range bytes.Lines(output) {
		word, found := bytes.CutPrefix(bytes.ToLower(bytes.TrimSpace(line)), []byte("status:"))
		if !found {
			continue
		}
		said := Unknown
		switch string(bytes.TrimSpace(word)) {
		case "on":
			said = On
		case "off":
			said = Off
		}
		all = append(all, said)
	}
	return all
}

// complaints are what shells, interpreters and common tools print when they exit with 2 because of an error.
var complaints = []string{ //nolint:gochecknoglobals // a table
	"error", "usage:", "traceback", "panic:", "failed", "cannot", "can't", "unable to", "not found", "no such", "not set", "denied",
	"illegal", "invalid", "unrecognized", "unknown", "expected", "missing", "bad ", "too many",
}

// complaint returns a line of the output that reports an error; nil: there is none. Lines that the agent also
// prints when it succeeds, which are in usual, are only warnings.
func complaint(output, usual []byte) []byte {
	for line := range bytes.Lines(output) {
		line = bytes.TrimSpace(line)
		lower := strings.ToLower(string(line))
		if slices.ContainsFunc(complaints, func(c string) bool { return strings.Contains(lower, c) }) && !bytes.Contains(usual, line) {
			return line
		}
	}
	return nil
}

// Metadata is an agent's description of itself.
type Metadata struct {
	Name       string
	Actions    []string
	Parameters []string // the keys that the agent accepts
}

// ErrMetadata means that the agent's description could not be parsed.
var ErrMetadata = errors.New("the output of action=metadata is not valid fence agent metadata")

// ParseMetadata parses the output of action=metadata. Some agents print a line of text before the XML.
func ParseMetadata(output []byte) (Metadata, error) {
	var doc struct {
		XMLName    xml.Name `xml:"resource-agent"`
		Name       string   `xml:"name,attr"`
		Parameters []struct {
			Name string `xml:"name,attr"`
		} `xml:"parameters>parameter"`
		Actions []struct {
			Name string `xml:"name,attr"`
		} `xml:"actions>action"`
	}
	at := bytes.Index(output, []byte("<resource-agent"))
	if at < 0 {
		return Metadata{}, ErrMetadata
	}
	if err := xml.Unmarshal(output[at:], &doc); err != nil {
		return Metadata{}, fmt.Errorf("%w: %w", ErrMetadata, err)
	}
	m := Metadata{Name: doc.Name}
	for _, a := range doc.Actions {
		m.Actions = append(m.Actions, a.Name)
	}
	for _, p := range doc.Parameters {
		m.Parameters = append(m.Parameters, p.Name)
	}
	return m, nil
}

// lacks returns those of the needed actions that the agent does not support, separated by commas.
func (m Metadata) lacks(needed ...string) string {
	return strings.Join(slices.DeleteFunc(needed, func(a string) bool { return slices.Contains(m.Actions, a) }), ", ")
}
