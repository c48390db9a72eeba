package fencing

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/solovip/solovip/internal/disk/format"
)

// ErrDamaged means that a line is damaged, by a power failure or a bad disk for example.
var ErrDamaged = errors.New("this line of the fencing history is damaged")

// MaxLine is the maximum length of a line of the ledger, in bytes, including the newline.
const MaxLine = 256 << 10

// start is the beginning of every line. It cannot occur inside a line, because JSON escapes quotes in
// strings. So a record can be found even after a line that has lost its end.
const start = `{"id":"`

// sumLead and sumTail enclose the checksum, which is the last field of a line.
const (
	sumLead = `,"crc":"`
	sumTail = "\"}"
	sumLen  = len(sumLead) + 8 + len(sumTail)
)

// Line returns the record as one line of JSON that ends with a checksum field and a newline.
func (r *Record) Line() []byte { return r.LineAfter(nil) }

// LineAfter is Line for a record that replaces a former line. It keeps the fields of that line which a newer release has added.
func (r *Record) LineAfter(former []byte) []byte {
	c := r.Clone()
	c.trim()
	text, err := json.Marshal(c)
	if err != nil {
		// Strings, numbers and times can always be encoded.
		panic("internal error: cannot encode a record of the fencing history: " + err.Error())
	}
	if was, err := unseal(former); err == nil && len(was)+len(text)+sumLen < MaxLine {
		text = format.Keep[Record](was, text)
	}
	text = append(seal(format.Number(text, format.Current)), '\n')
	if len(text) > MaxLine {
		panic(fmt.Sprintf("internal error: a line of the fencing history is too long (%d bytes)", len(text)))
	}
	return text
}

// ParseLine parses one line, with or without its newline. The error wraps ErrDamaged if the checksum is wrong.
func ParseLine(line []byte) (Record, error) {
	text, err := unseal(line)
	if err != nil {
		return Record{}, err
	}
	var r Record
	if err := format.Decode(text, &r); err != nil {
		return Record{}, fmt.Errorf("cannot read this record of the fencing history: %w", err)
	}
	return r, nil
}

// unseal returns the JSON object of a line without its checksum, or ErrDamaged.
func unseal(line []byte) ([]byte, error) {
	line = bytes.TrimSuffix(line, []byte("\n"))
	if !bytes.HasPrefix(line, []byte(start)) || len(line) < len(start)+sumLen {
		return nil, ErrDamaged
	}
	body, sum := line[:len(line)-sumLen], line[len(line)-sumLen:]
	text := append(bytes.Clone(body), '}')
	if want := fmt.Appendf(nil, "%s%08x%s", sumLead, checksum(text), sumTail); !bytes.Equal(sum, want) {
		return nil, ErrDamaged
	}
	return text, nil
}

// Salvage returns the intact records in a damaged line. There can be some before and after the damaged one.
func Salvage(line []byte) []Record {
	var found []Record
	for {
		at := bytes.Index(line, []byte(start))
		if at < 0 {
			return found
		}
		line = line[at:]
		end := len(line)
		if next := bytes.Index(line[1:], []byte(start)); next >= 0 {
			end = 1 + next
		}
		// A power failure may leave zeros after the data that was written.
		if r, err := ParseLine(bytes.TrimRight(line[:end], "\x00\n")); err == nil {
			found = append(found, r)
		}
		line = line[end:]
	}
}

// seal adds the checksum to a JSON object, as its last field.
func seal(text []byte) []byte {
	sum := checksum(text)
	return fmt.Appendf(bytes.TrimSuffix(text, []byte("}")), "%s%08x%s", sumLead, sum, sumTail)
}

func checksum(text []byte) uint32 { return crc32.ChecksumIEEE(text) }
