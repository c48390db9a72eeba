package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// Version numbers all formats of a release together. The file RELEASES has that of each release.
type Version uint32

const (
	// Unnumbered is the version of whatever names none. Readers of version 2 also read the files of version 1.
	Unnumbered Version = 2
	// Current is the newest version that this program understands. It adds only the number to version 2.
	Current Version = 3
)

// key is the name of the field with the version.
const key = "format"

// Error says that something has a version which this program cannot read.
type Error struct {
	Found string // the version, as it is written there
}

// Error returns the cause and the remedy. The caller adds the place.
func (e *Error) Error() string {
	return fmt.Sprintf("the data has format %.20s, but this release of solovip reads only formats up to %d: "+
		"install the release that wrote the data, or a later one", e.Found, Current)
}

// Refused reports whether the error is or wraps an *Error.
func Refused(err error) bool {
	_, is := errors.AsType[*Error](err)
	return is
}

// Parse reads a version. It returns an *Error unless this program can read that version.
func Parse(text string) (Version, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if v := Version(n); err == nil && v >= 1 && v <= Current {
		return v, nil
	}
	return 0, &Error{text}
}

// Check returns an *Error if the text is a JSON object of a version that this program cannot read. It finds no other faults.
func Check(text []byte) error {
	if !bytes.Contains(beforeCurrent(text), []byte(`"`+key+`"`)) {
		return nil // much quicker, for a thousand records
	}
	all, _ := fieldsOf(text)
	if at := all.index(key); at >= 0 {
		_, err := Parse(string(all[at].value))
		return err
	}
	return nil
}

// beforeCurrent returns the part of a JSON object before its last field, if that is the current version, and otherwise the whole text.
func beforeCurrent(text []byte) []byte {
	rest := text
	for _, token := range []string{"}", strconv.Itoa(int(Current)), ":", `"` + key + `"`, ","} {
		var found bool
		rest, found = bytes.CutSuffix(bytes.TrimRight(rest, " \t\r\n"), []byte(token))
		if !found {
			return text
		}
	}
	return rest
}

// Decode reads JSON after Check. It skips the fields that T does not have.
func Decode[T any](text []byte, into *T) error {
	if err := Check(text); err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// Number adds the version to a compact JSON object, as its last field. It returns the text as it is for [Unnumbered].
func Number(object []byte, v Version) []byte {
	open, isObject := bytes.CutSuffix(object, []byte("}"))
	if v <= Unnumbered || !isObject {
		return object
	}
	comma := ","
	if len(open) == len("{") {
		comma = ""
	}
	return fmt.Appendf(bytes.Clone(open), "%s%q:%d}", comma, key, v)
}

// Encode returns the compact JSON of a value in a version, with the unknown fields of the text that it replaces. It returns an
// *Error if this program cannot read that text, which then has to stay as it is.
func Encode[T any](value T, v Version, former []byte) ([]byte, error) {
	if err := Check(former); err != nil {
		return nil, err
	}
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return Number(Keep[T](former, text), v), nil
}
