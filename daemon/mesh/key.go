package mesh

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/disk/format"
)

const (
	keyBytes   = 32      // AES-256
	maxKeyFile = 1 << 14 // bytes; a longer file is not a key
)

// Keys are the mesh keys of a cluster: one, or two while the key is being changed. The zero Keys is none: nothing is encrypted.
type Keys struct {
	Seal   []byte // encrypts what this member sends
	Next   []byte // the one after Seal, which others may use already; nil: the key is not being changed
	Former []byte // the one before Seal, which others may still use; nil: nobody does
	First  []byte // the first key of the cluster, by which the mesh and the witness know it. On its own it decrypts nothing
	Step   uint64 // how many steps of changes led to these keys: see Turn
}

// OneKey returns the Keys of a cluster that has always had the same key: 16, 24 or 32 bytes.
func OneKey(key []byte) Keys { return Keys{Seal: key, First: key} }

// NewKey reads a new key from random. Except in tests, that must be crypto/rand.Reader.
func NewKey(random io.Reader) ([]byte, error) {
	key := make([]byte, keyBytes)
	if _, err := io.ReadFull(random, key); err != nil {
		return nil, fmt.Errorf("cannot generate a mesh key: %w", err)
	}
	return key, nil
}

// Turn returns the keys after one step of a change. It takes three steps, and all members need to have the keys of one step
// before the next:
//
//  1. The members get a second key, and understand it.
//  2. They use it, and still understand the first one.
//  3. They forget the first one.
func (k Keys) Turn(random io.Reader) (Keys, error) {
	k.Step++
	switch {
	case k.Next != nil:
		return Keys{Seal: k.Next, Former: k.Seal, First: k.First, Step: k.Step}, nil
	case k.Former != nil:
		return Keys{Seal: k.Seal, First: k.First, Step: k.Step}, nil
	}
	next, err := NewKey(random)
	k.Next = next
	return k, err
}

// Turning reports whether the key is being changed.
func (k Keys) Turning() bool { return k.Next != nil || k.Former != nil }

// Fingerprint identifies the keys, without revealing anything about them; empty: there are none.
func (k Keys) Fingerprint() string {
	if k.Seal == nil {
		return ""
	}
	sum, err := hkdf.Key(sha256.New, bytes.Join([][]byte{k.Seal, k.Next, k.Former, k.First}, []byte{0}), nil, "solovip mesh fingerprint", 6)
	if err != nil {
		panic("mesh: internal error: cannot compute the fingerprint of the key: " + err.Error())
	}
	return hex.EncodeToString(sum)
}

// The words before the keys in a file. The key that seals has none.
const (
	wordNext   = "next"
	wordFormer = "former"
	wordFirst  = "first"
	wordStep   = "step"   // a number follows
	wordFormat = "format" // the same. It is not written, because the release of format 2 would refuse the line
)

// Text returns the text of the key file.
func (k Keys) Text() []byte {
	var b bytes.Buffer
	b.WriteString("# solovip mesh key: keep this file secret, and use the same file on all members of the cluster\n")
	line := func(word string, key []byte) {
		if key != nil {
			fmt.Fprintln(&b, strings.TrimSpace(word+" "+base64.StdEncoding.EncodeToString(key)))
		}
	}
	line("", k.Seal)
	line(wordNext, k.Next)
	line(wordFormer, k.Former)
	if !bytes.Equal(k.First, k.Seal) {
		line(wordFirst, k.First)
	}
	if k.Step > 0 {
		fmt.Fprintln(&b, wordStep, k.Step)
	}
	return b.Bytes()
}

// WriteKey writes a key to a new file that only its owner can read. It never overwrites a file: if a key in use
// is lost, its members can no longer talk to each other.
func WriteKey(path string, key []byte) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("mesh key file %s already exists and will not be overwritten, because all members of a cluster share one "+
			"key; to replace the key, remove the file first", path)
	}
	if err != nil {
		return fmt.Errorf("cannot create mesh key file: %w", err)
	}
	defer func() {
		err = errors.Join(err, f.Close())
		if err != nil {
			_ = os.Remove(path) // half a key file is worse than none; the first error is returned
		}
	}()
	_, err = f.Write(OneKey(key).Text())
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return fmt.Errorf("cannot write mesh key file %s: %w", path, err)
	}
	return nil
}

// LoadKeys reads a key file. Each line has a key, 32 bytes in base64, after one of the words next, former and first, or after
// none. A line may have the word step and a number. It skips empty lines and lines that begin with #. It refuses a file that others can read.
func LoadKeys(path string) (Keys, error) {
	// Without O_NONBLOCK opening a named pipe would block for ever.
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return Keys{}, fmt.Errorf("cannot read mesh key: %w; copy the file from another member, "+
			"or run 'solovip join' with a join token; for a new cluster, create a key with 'solovip keygen'", err)
	}
	if err != nil {
		return Keys{}, fmt.Errorf("cannot read mesh key: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return Keys{}, fmt.Errorf("cannot read mesh key: %w", err)
	}
	if !info.Mode().IsRegular() {
		return Keys{}, fmt.Errorf("mesh key file %s is not a regular file", path)
	}
	if perm := info.Mode().Perm(); perm&0o077 != 0 {
		return Keys{}, fmt.Errorf("mesh key file %s has mode %04o, so users other than its owner can access it: run 'chmod 600 %s'",
			path, perm, path)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxKeyFile))
	if err != nil {
		return Keys{}, fmt.Errorf("cannot read mesh key: %w", err)
	}
	keys, err := ParseKeys(text)
	if format.Refused(err) {
		return Keys{}, fmt.Errorf("cannot use mesh key file %s: %w", path, err)
	}
	if err != nil {
		return Keys{}, fmt.Errorf("cannot use mesh key file %s: %w; copy the file from another member; for a new cluster, "+
			"create a key with 'solovip keygen'", path, err)
	}
	return keys, nil
}

// ParseKeys parses the text of a key file: see LoadKeys. Its errors never contain any of the text.
func ParseKeys(text []byte) (Keys, error) {
	var k Keys
	places := map[string]*[]byte{"": &k.Seal, wordNext: &k.Next, wordFormer: &k.Former, wordFirst: &k.First}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		words := strings.Fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		word := ""
		if len(words) == 2 {
			word = words[0]
		}
		if word == wordFormat {
			if _, err := strconv.ParseUint(words[1], 10, 32); err != nil { // it may be a key, which no error may show
				return Keys{}, fmt.Errorf("line %d: the value after \"format\" is not a number", number)
			}
			if _, err := format.Parse(words[1]); err != nil {
				return Keys{}, err
			}
			continue
		}
		if word == wordStep {
			var err error
			if k.Step, err = strconv.ParseUint(words[1], 10, 32); err != nil {
				return Keys{}, fmt.Errorf("line %d: the value after \"step\" is not a number", number)
			}
			continue
		}
		place := places[word]
		switch {
		case len(words) > 2 || place == nil:
			return Keys{}, fmt.Errorf("line %d: unexpected text next to the key", number)
		case *place != nil:
			return Keys{}, fmt.Errorf("line %d: an earlier line already defines this key", number)
		}
		decoded, err := base64.StdEncoding.DecodeString(words[len(words)-1])
		if err != nil {
			return Keys{}, fmt.Errorf("line %d: the key is not valid base64", number)
		}
		if len(decoded) != keyBytes {
			return Keys{}, fmt.Errorf("line %d: the key is %d bytes long, but must be %d bytes", number, len(decoded), keyBytes)
		}
		*place = decoded
	}
	if k.Seal == nil {
		return Keys{}, errors.New("the file contains no key")
	}
	if k.First == nil {
		k.First = k.Seal
	}
	return k, nil
}
