package succession

import (
	"encoding/json"
	"fmt"
)

// List is a Book as members send it, in JSON. Unlike a Book it can be compared, and is read only when it has changed. The empty List
// has no record.
type List string

// maxList is the size of a List with maxRuns records that put several nodes out each.
const maxList = 1 << 17

// List returns the book for sending.
func (b Book) List() List {
	if len(b) == 0 {
		return ""
	}
	text, err := json.Marshal(b)
	if err != nil {
		panic("internal error: cannot encode the record of which node last ran a service: " + err.Error())
	}
	return List(text)
}

// Book returns the records.
func (l List) Book() (Book, error) {
	var b Book
	if l == "" {
		return b, nil
	}
	if err := json.Unmarshal([]byte(l), &b); err != nil {
		return nil, fmt.Errorf("cannot decode the record of which node last ran a service: %w", err)
	}
	return b, nil
}

// MarshalJSON returns the List as an object.
func (l List) MarshalJSON() ([]byte, error) {
	if l == "" {
		return []byte("{}"), nil
	}
	return []byte(l), nil
}

// UnmarshalJSON accepts only a List whose Book can be read.
func (l *List) UnmarshalJSON(text []byte) error {
	if len(text) > maxList {
		return fmt.Errorf("the record of which node last ran a service is %d bytes long, but the limit is %d", len(text), maxList)
	}
	b, err := List(text).Book()
	*l = b.List()
	return err
}
