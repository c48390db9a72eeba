package runstate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// This file turns the run state into JSON.

// encoded caches the JSON for each part of the file. When a thousand claims move, the file is written for each of them, and encoding all
// claims every time would be too slow.
type encoded struct {
	claims map[string]encodedClaim
	extras map[string][]byte // by claim; an entry is deleted when the claim's routes or rules change
	links  []byte            // nil if the interfaces have changed
	size   int               // the length of the last text, in bytes
}

// encodedClaim is a claim's line in the file, together with the value from which the line was made.
type encodedClaim struct {
	Claim
	line []byte
}

// equal reports whether two claims would be encoded alike.
func equal(c, o Claim) bool {
	return c.Token == o.Token && c.Gated == o.Gated && c.Settled == o.Settled && slices.Equal(c.Addresses, o.Addresses) && slices.Equal(c.Guards, o.Guards)
}

// encode returns the text of the file, with one line for each claim. It encodes only the parts that have changed.
func (r *State) encode() ([]byte, error) {
	text, err := json.MarshalIndent(Data{Boot: r.Data.Boot, Left: r.Data.Left}, "", "\t")
	if err != nil {
		return nil, err
	}
	text = slices.Grow(bytes.TrimSuffix(text, []byte("\n}")), r.encoded.size)
	if len(r.Data.Links.Links)+len(r.Data.Links.Before) > 0 {
		if r.encoded.links == nil {
			if r.encoded.links, err = jsonMember("links", r.Data.Links); err != nil {
				return nil, err
			}
		}
		text = append(append(text, ",\n\t"...), r.encoded.links...)
	}
	if len(r.Data.Extras) > 0 {
		if text, err = appendObject(text, "extras", slices.Sorted(maps.Keys(r.Data.Extras)), r.extrasLine); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(r.encoded.claims, func(name string, _ encodedClaim) bool { return !r.Knows(name) })
	if text, err = appendObject(text, "claims", slices.Sorted(maps.Keys(r.Data.Claims)), r.claimLine); err != nil {
		return nil, err
	}
	r.encoded.size = len(text)
	return append(text, "\n}\n"...), nil
}

// appendObject appends a key to the top-level JSON object in text. The key's value is an object that has one line for each name.
func appendObject(text []byte, key string, names []string, line func(name string) ([]byte, error)) ([]byte, error) {
	text = fmt.Appendf(text, ",\n\t%q: {", key)
	for _, name := range names {
		l, err := line(name)
		if err != nil {
			return nil, err
		}
		text = append(append(append(text, "\n\t\t"...), l...), ',')
	}
	return append(bytes.TrimSuffix(text, []byte(",")), "\n\t}"...), nil
}

// jsonMember returns the JSON text `"name":value`.
func jsonMember(name string, value any) ([]byte, error) {
	object, err := json.Marshal(map[string]any{name: value})
	if err != nil {
		return nil, err
	}
	return object[1 : len(object)-1], nil // without the braces
}

func (r *State) extrasLine(name string) (line []byte, err error) {
	if line = r.encoded.extras[name]; line == nil {
		line, err = jsonMember(name, r.Data.Extras[name])
		r.encoded.extras[name] = line
	}
	return line, err
}

func (r *State) claimLine(name string) ([]byte, error) {
	c := r.Data.Claims[name]
	if e, known := r.encoded.claims[name]; known && equal(e.Claim, c) {
		return e.line, nil
	}
	line, err := jsonMember(name, c)
	if err == nil {
		c.Addresses, c.Guards = slices.Clone(c.Addresses), slices.Clone(c.Guards)
		r.encoded.claims[name] = encodedClaim{c, line}
	}
	return line, err
}
