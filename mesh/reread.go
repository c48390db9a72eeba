package mesh

import (
	"bytes"
	"slices"
)

// rereader parses the messages of one peer. While nothing changes, each message with reports is like the last one, except for some
// counters. The rereader then reads only those: to decode all of it would be the largest part of an idle member's own work.
type rereader struct {
	shape []byte   // the last message with reports, without its counters
	model *message // what that shape means; nil: it is not known
	tried bool     // that shape has come twice, so model is final

	text     []byte   // the result of split
	counters []uint64 // the same
}

// parse returns what the function parse does. Nobody may change the lists in the reports: later messages share them.
func (r *rereader) parse(b []byte) (message, error) {
	if len(b) == 0 || len(b) > maxPacket || kind(b[0]&0x0f) != kindReports {
		return parse(b)
	}
	r.split(b)
	if !bytes.Equal(r.text, r.shape) {
		r.shape, r.text, r.model, r.tried = r.text, r.shape, nil, false
		return parse(b)
	}
	if r.model != nil {
		if m, fits := withCounters(*r.model, r.counters); fits {
			return m, nil
		}
	}
	m, err := parse(b)
	if err == nil && !r.tried {
		// Only in this program's own encoding is it certain which counter is which.
		same, fits := withCounters(m, r.counters)
		if r.tried = true; fits && bytes.Equal(encode(same), b) {
			r.model = &same
		}
	}
	return m, err
}

// maxDigits is how many digits always fit into an int64.
const maxDigits = 18

// split takes the counters out of a message, and leaves a 0 for each.
func (r *rereader) split(b []byte) {
	r.text, r.counters = r.text[:0], r.counters[:0]
	for {
		end := bytes.IndexByte(b, ':') + 1
		if end == 0 {
			r.text = append(r.text, b...)
			return
		}
		key := b[:end]
		if r.text, b = append(r.text, key...), b[end:]; !isCounter(key) {
			continue
		}
		digits, value := 0, uint64(0)
		for ; digits < len(b) && '0' <= b[digits] && b[digits] <= '9'; digits++ {
			value = 10*value + uint64(b[digits]-'0')
		}
		if digits == 1 || digits > 1 && digits <= maxDigits && b[0] != '0' {
			r.text, r.counters, b = append(r.text, '0'), append(r.counters, value), b[digits:]
		}
	}
}

// isCounter reports whether the text ends with the key of a counter.
func isCounter(text []byte) bool {
	is := func(key string) bool { return bytes.HasSuffix(text, []byte(key)) }
	return is(`"seq":`) || is(`"clock":`) || is(`"at":`) || is(`"age":`)
}

// withCounters returns a copy of m with other counters, which are in the order of its encoding; false: there are too many or too few.
// None of them has a limit, so the copy needs no check.
func withCounters(m message, counters []uint64) (_ message, fits bool) {
	used := 0
	next := func() uint64 {
		if used++; used > len(counters) {
			return 0
		}
		return counters[used-1]
	}
	if m.Yours != nil {
		m.Yours = &stamp{m.Yours.Incarnation, next()}
	}
	m.Reports = slices.Clone(m.Reports)
	for i := range m.Reports {
		r := &m.Reports[i]
		if r.Seq = next(); r.Clock != 0 {
			r.Clock = int64(next())
		}
		if r.Made.Run != 0 {
			r.Made.At = next()
		}
		if r.Age != 0 {
			r.Age = next()
		}
	}
	return m, used == len(counters)
}
