package ocf

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
)

// Description is what an agent says about itself.
type Description struct {
	Parameters, Required, Actions []string
}

// Describe reads the output of the action meta-data.
func Describe(text []byte) (Description, error) {
	type named struct {
		Name     string `xml:"name,attr"`
		Required string `xml:"required,attr"`
	}
	var agent struct {
		XMLName    xml.Name `xml:"resource-agent"`
		Parameters []named  `xml:"parameters>parameter"`
		Actions    []named  `xml:"actions>action"`
	}
	in := xml.NewDecoder(bytes.NewReader(text))
	in.Strict = false                                                                   // descriptions have a bare & now and then
	in.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // the names are ASCII
	if err := in.Decode(&agent); err != nil {
		return Description{}, fmt.Errorf("the output of the agent's meta-data action cannot be parsed: %w", err)
	}
	var d Description
	for _, p := range agent.Parameters {
		if d.Parameters = append(d.Parameters, p.Name); p.Required == "1" {
			d.Required = append(d.Required, p.Name)
		}
	}
	for _, a := range agent.Actions {
		d.Actions = append(d.Actions, a.Name)
	}
	return d, nil
}
