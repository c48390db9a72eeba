package sim

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// Digest sums up a run. If a change alters only the structure of the code, all its sums stay the same for all seeds. If a change
// alters only the wording, Steps and Status do. No sum depends on the name of a type.
type Digest struct {
	Steps  uint64 // sum of the events and actions, with their times
	Status uint64 // sum of the statuses, taken four times a second

	words uint64 // sum of the sentences in all of those
}

// String returns the sums of the steps, the statuses and the sentences.
func (s *Digest) String() string {
	return fmt.Sprintf("%016x %016x %016x", s.Steps, s.Status, s.words)
}

// add adds an event or an action.
func (s *Digest) add(now time.Duration, host, way string, what any) {
	to := sums{facts: (*checksum)(&s.Steps), words: (*checksum)(&s.words)}
	to.facts.addNumber(uint64(now))
	to.facts.addText(host)
	to.facts.addText(way)
	if tell, is := what.(node.Tell); is { // a message may be one word, which does not look like a sentence
		to.words.addText(tell.Text)
		to.words.addText(tell.Why)
		what = node.Tell{Level: tell.Level, Claim: tell.Claim, Member: tell.Member, Often: tell.Often}
	}
	to.addValue(reflect.ValueOf(what))
}

// status adds a node's status.
func (s *Digest) status(now time.Duration, snapshot status.Snapshot) {
	to := sums{facts: (*checksum)(&s.Status), words: (*checksum)(&s.words)}
	to.facts.addNumber(uint64(now))
	to.addValue(reflect.ValueOf(snapshot))
}

// sums takes a value apart. Its sentences go to words, and all else to facts.
type sums struct{ facts, words *checksum }

func (s sums) addValue(v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.IsValid() || v.IsZero():
		s.facts.addNumber(0)
	case v.CanInt():
		s.facts.addNumber(uint64(v.Int()))
	case v.CanUint():
		s.facts.addNumber(v.Uint())
	case kind == reflect.String:
		s.addText(v.String())
	case kind == reflect.Struct:
		s.addStruct(v)
	case kind == reflect.Map:
		s.addMap(v)
	case kind == reflect.Slice || kind == reflect.Array:
		for i := range v.Len() {
			s.addValue(v.Index(i))
		}
	case kind == reflect.Interface || kind == reflect.Pointer:
		s.addTarget(v)
	case kind != reflect.Func:
		s.facts.addText(fmt.Sprint(v))
	}
}

// addTarget adds what a pointer or an interface refers to. An error counts by its message.
func (s sums) addTarget(v reflect.Value) {
	if err, is := reflect.TypeAssert[error](v); is {
		s.words.addText(err.Error())
		return
	}
	s.addValue(v.Elem())
}

// addStruct adds the exported fields that are set. So a field that nothing sets yet changes no sum.
func (s sums) addStruct(v reflect.Value) {
	switch known := v.Interface().(type) {
	case time.Time:
		s.facts.addNumber(uint64(known.UnixNano()))
	case netip.Addr, netip.AddrPort, netip.Prefix:
		s.facts.addText(fmt.Sprint(known))
	default:
		for i := range v.NumField() {
			if v.Field(i).IsZero() {
				continue
			}
			field := v.Type().Field(i)
			if field.IsExported() && field.Tag.Get("json") != "-" {
				s.facts.addText(field.Name)
				s.addValue(v.Field(i))
			}
		}
	}
}

func (s sums) addMap(v reflect.Value) {
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	for _, key := range keys {
		s.addValue(key)
		s.addValue(v.MapIndex(key))
	}
}

func (s sums) addText(text string) {
	if isSentence(text) {
		s.words.addText(text)
	} else {
		s.facts.addText(text)
	}
}

// isSentence tells text for people from names, codes and lists of addresses.
func isSentence(text string) bool {
	return strings.Contains(text, " ") && strings.ContainsFunc(text, unicode.IsLetter)
}

// checksum is a running FNV-1a sum, which takes a number in one step. It is a plain number, unlike the sums of hash/fnv.
type checksum uint64

func (c *checksum) addNumber(n uint64) {
	const prime = 1099511628211
	*c = (*c ^ checksum(n)) * prime
}

func (c *checksum) addText(text string) {
	c.addNumber(uint64(len(text)))
	for i := range len(text) {
		c.addNumber(uint64(text[i]))
	}
}
