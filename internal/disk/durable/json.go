package durable

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"

	"github.com/solovip/solovip/internal/disk/format"
)

// ReadJSON reads a file of ours. If a newer release has written it, the error is a *format.Error: then the file is not damaged, and
// has to stay where it is.
func ReadJSON[T any](path string, into *T) error {
	text, err := ReadFile(path)
	if err != nil {
		return err
	}
	if err := format.Decode(text, into); err != nil {
		return &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return nil
}

// WriteJSON stores a value as WriteFile does, indented for people. It keeps the fields of the file that T does not have, and refuses
// to replace a file of a newer format.
func WriteJSON[T any](path string, value T, mode os.FileMode) error {
	text, err := indentFor(path, value)
	if err != nil {
		return err
	}
	return WriteFile(path, text, mode)
}

// indentFor returns the next text of the file, indented for people.
func indentFor[T any](path string, value T) ([]byte, error) {
	text, err := encodeFor(path, value)
	if err != nil {
		return nil, err
	}
	var indented bytes.Buffer
	if err := json.Indent(&indented, text, "", "\t"); err != nil {
		return nil, err
	}
	return append(indented.Bytes(), '\n'), nil
}

// ReplaceJSON is like WriteJSON, but writes one line, and does not wait for the disk: see Replace.
func ReplaceJSON[T any](path string, value T, mode os.FileMode) error {
	text, err := encodeFor(path, value)
	if err != nil {
		return err
	}
	return Replace(path, text, mode)
}

// RemoveJSON removes a file, unless it is of a newer format.
func RemoveJSON(path string) error {
	text, _ := ReadFile(path) // whatever else is there may go
	if err := format.Check(text); err != nil {
		return &fs.PathError{Op: "remove", Path: path, Err: err}
	}
	return os.RemoveAll(path)
}

// encodeFor returns the next text of the file.
func encodeFor[T any](path string, value T) ([]byte, error) {
	former, _ := ReadFile(path) // a file that is missing or unusable has nothing to keep
	text, err := format.Encode(value, format.Current, former)
	if err != nil {
		return nil, &fs.PathError{Op: "replace", Path: path, Err: err}
	}
	return text, nil
}
