package config

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp"
)

const keyRemedy = "use hex:DIGITS, where DIGITS is the output of `openssl rand -hex 32`, " +
	"or file:PATH with the full path of a file that contains hex:DIGITS"

// credentials is where systemd keeps the credentials of each running unit.
const credentials = "/run/credentials/"

// longestKeyFile is far more than a key needs. It keeps a wrong path from filling the memory.
const longestKeyFile = 4096

// keyFile is a file that was read for a key.
type keyFile struct {
	text string
	err  error
}

// key returns the key that a word stands for. No finding quotes a key, or what a file has.
func (l *loader) key(number uint8, w syntax.Word) (vrrp.Key, bool) {
	text := w.Text
	if file, is := strings.CutPrefix(text, "file:"); is {
		read := l.keyFile(w, file)
		if read.err != nil {
			l.Fail(w, "use the full path of the file, and run this command as root",
				"the file of key %d cannot be used: %v", number, read.err)
			return "", false
		}
		text = strings.TrimRight(read.text, "\r\n")
	} else if _, err := l.opt.stat(text); err == nil {
		l.Advise(w, "put file: before the path",
			"key %d is the path of a file, but the path itself is used as the key, not the contents of the file", number)
	}
	if digits, is := strings.CutPrefix(text, "hex:"); is {
		if last := len(digits) - 1; len(digits)%2 == 1 { // as in keepalived, an odd digit is a byte of its own
			digits = digits[:last] + "0" + digits[last:]
		}
		decoded, err := hex.DecodeString(digits)
		if err != nil {
			l.Fail(w, keyRemedy, "key %d contains characters that are not hexadecimal digits", number)
			return "", false
		}
		text = string(decoded)
	}
	if len(text) < vrrp.ShortestKey || len(text) > vrrp.LongestKey {
		l.Fail(w, keyRemedy, "key %d is %d bytes long, but must be %d to %d bytes long", number, len(text), vrrp.ShortestKey,
			vrrp.LongestKey)
		return "", false
	}
	return vrrp.Key(text), true
}

// keyFile reads a file, once for all instances.
func (l *loader) keyFile(w syntax.Word, file string) keyFile {
	file = path.Clean(file)
	read, known := l.keyFiles[file]
	if known {
		return read
	}
	info, err := l.opt.stat(file)
	switch {
	case err != nil:
	case !info.Mode().IsRegular() || info.Size() > longestKeyFile:
		err = fmt.Errorf("a key file must be a regular file of at most %d bytes", longestKeyFile)
	default:
		var text []byte
		text, err = fs.ReadFile(l.opt.files(), file[1:])
		read.text, l.cfg.KeyFiles = string(text), append(l.cfg.KeyFiles, file)
		if info.Mode().Perm()&0o077 != 0 && !strings.HasPrefix(file, credentials) { // systemd's access lists look like rights of the group
			l.Advise(w, "chmod 600 "+file, "the key file is accessible to users other than its owner")
		}
	}
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		err = pe.Err
	}
	read.err = err
	l.keyFiles[file] = read
	return read
}

// files returns FS, or its default.
func (o Options) files() fs.FS { return cmp.Or(o.FS, os.DirFS("/")) }

// stat looks at a file by its full path.
func (o Options) stat(file string) (fs.FileInfo, error) {
	if !path.IsAbs(file) {
		return nil, errors.New("the file's path is not absolute")
	}
	return fs.Stat(o.files(), path.Clean(file)[1:])
}

// lookupEnv is the default of Getenv. Only the unit's own processes get CREDENTIALS_DIRECTORY, but commands in a shell have to read
// the same keys.
func (o Options) lookupEnv(name string) (string, bool) {
	value, set := os.LookupEnv(name)
	if set || name != "CREDENTIALS_DIRECTORY" {
		return value, set
	}
	dir := credentials + "solovip.service"
	if o.Keepalived != nil {
		dir = credentials + "keepalived.service"
	}
	if _, err := o.stat(dir); err != nil {
		return "", false
	}
	return dir, true
}
