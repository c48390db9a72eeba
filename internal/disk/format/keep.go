package format

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// Keep returns next with the fields of former that T does not have. Both are JSON of a T, and next replaces former.
//
// A field stays as long as the object that has it. An element of an array counts as the same while its known fields are
// unchanged. The version is not kept: see [Number]. If there is nothing to keep, or former is damaged, Keep returns next itself.
func Keep[T any](former, next []byte) []byte {
	if !HasUnknown[T](former) {
		return next
	}
	var value T
	if json.Unmarshal(former, &value) != nil {
		return next
	}
	known, err := json.Marshal(value)
	if err != nil {
		return next
	}
	if all, isObject := fieldsOf(former); isObject {
		former = slices.DeleteFunc(all, func(f field) bool { return f.name == key }).encode()
	}
	return merge(former, known, next)
}

// HasUnknown reports whether the text may have a field that T does not have.
func HasUnknown[T any](text []byte) bool {
	if len(text) == 0 {
		return false
	}
	open := beforeCurrent(text)
	if len(open) < len(text) {
		text = append(bytes.Clone(open), '}')
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	return strict.Decode(new(T)) != nil
}

// merge adds to next what former has and known lacks. known is the part of former that this program understands.
func merge(former, known, next json.RawMessage) json.RawMessage {
	was, wasObject := fieldsOf(former)
	is, isObject := fieldsOf(next)
	if !wasObject || !isObject {
		return mergeArrays(former, known, next)
	}
	understood, _ := fieldsOf(known)
	inKnown, inNext := understood.byName(), is.byName()
	for _, f := range was {
		k, isKnown := inKnown[f.name]
		switch n, stays := inNext[f.name]; {
		case isKnown && stays:
			is[n].value = merge(f.value, understood[k].value, is[n].value)
		case !isKnown && !stays && understood.index(f.name) < 0:
			is = append(is, f)
		}
	}
	return is.encode()
}

// mergeArrays is merge for arrays. It returns any other value as it is.
func mergeArrays(former, known, next json.RawMessage) json.RawMessage {
	var was, understood, is []json.RawMessage
	if json.Unmarshal(former, &was) != nil || json.Unmarshal(known, &understood) != nil || json.Unmarshal(next, &is) != nil || len(was) != len(understood) {
		return next
	}
	whole := map[string]json.RawMessage{}
	for i, element := range understood {
		whole[string(element)] = was[i]
	}
	for i, element := range is {
		var compact bytes.Buffer
		if json.Compact(&compact, element) == nil && whole[compact.String()] != nil {
			is[i] = merge(whole[compact.String()], element, element)
		}
	}
	text, err := json.Marshal(is)
	if err != nil {
		return next
	}
	return text
}

// field is a member of a JSON object.
type field struct {
	name  string
	value json.RawMessage
}

// fields are the members of a JSON object in their order, on which the ledger's lines rely.
type fields []field

// fieldsOf splits a JSON object; false: the text is none.
func fieldsOf(text []byte) (all fields, isObject bool) {
	from := json.NewDecoder(bytes.NewReader(text))
	if first, err := from.Token(); err != nil || first != json.Delim('{') {
		return nil, false
	}
	for from.More() {
		var f field
		token, err := from.Token()
		if f.name, _ = token.(string); err != nil || from.Decode(&f.value) != nil {
			return nil, false
		}
		all = append(all, f)
	}
	return all, true
}

// index finds a field as package json finds that of a struct, whatever its case; -1: there is none.
func (all fields) index(name string) int {
	return slices.IndexFunc(all, func(f field) bool { return strings.EqualFold(f.name, name) })
}

func (all fields) byName() map[string]int {
	at := make(map[string]int, len(all))
	for i, f := range all {
		at[f.name] = i
	}
	return at
}

// encode returns the object as compact JSON.
func (all fields) encode() []byte {
	text := bytes.NewBufferString("{")
	for i, f := range all {
		if i > 0 {
			text.WriteByte(',')
		}
		name, _ := json.Marshal(f.name) // a string can always be encoded
		text.Write(append(name, ':'))
		_ = json.Compact(text, f.value) // it was parsed as JSON
	}
	return append(text.Bytes(), '}')
}
