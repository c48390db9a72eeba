package s3store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/solovip/solovip/internal/bucket"
)

// maxKeys limits a credentials file. A session token has some kilobytes.
const maxKeys = 64 << 10

// keyFile is the path of a credentials file, and a credentials.Provider. The client's own reader is not used: its errors quote the file,
// and it runs a program that the file names.
type keyFile string

// Retrieve reads the file.
func (f keyFile) Retrieve() (credentials.Value, error) {
	text, err := f.read()
	if bare, is := errors.AsType[*fs.PathError](err); is {
		err = bare.Err
	}
	if err != nil {
		return credentials.Value{}, bucket.Trouble{Why: fmt.Sprintf("credentials_file %s cannot be read (%v)", f, err), Next: "put the store's keys into " + string(f)}
	}
	keys := parseKeys(string(text))
	if keys.AccessKeyID == "" || keys.SecretAccessKey == "" {
		return credentials.Value{}, bucket.Trouble{
			Why:  fmt.Sprintf("credentials_file %s does not have both keys", f),
			Next: "write the lines aws_access_key_id = ID and aws_secret_access_key = KEY into it, as UTF-8; of several profiles, [default] counts",
		}
	}
	return keys, nil
}

func (f keyFile) read() ([]byte, error) {
	file, err := os.OpenFile(string(f), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe must not block
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	return io.ReadAll(io.LimitReader(file, maxKeys))
}

// RetrieveWithCredContext implements credentials.Provider.
func (f keyFile) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return f.Retrieve()
}

// IsExpired implements credentials.Provider.
func (keyFile) IsExpired() bool { return true }

// parseKeys reads the keys of the only profile, or else those of the default one. The names may also be those of environment variables.
func parseKeys(text string) credentials.Value {
	profiles, profile := map[string]map[string]string{}, "default"
	for line := range strings.Lines(strings.TrimPrefix(text, "\uFEFF")) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "export ")
		name, value, _ := strings.Cut(line, "=")
		if name = strings.ToLower(strings.TrimSpace(name)); strings.HasPrefix(line, "[") {
			profile = strings.Trim(line, "[] ")
		} else if strings.HasPrefix(name, "aws_") {
			if profiles[profile] == nil {
				profiles[profile] = map[string]string{}
			}
			profiles[profile][name] = strings.TrimFunc(value, func(r rune) bool { return unicode.IsSpace(r) || r == '"' || r == '\'' })
		}
	}
	keys := profiles["default"]
	for _, only := range profiles {
		if len(profiles) == 1 {
			keys = only
		}
	}
	return credentials.Value{
		AccessKeyID: keys["aws_access_key_id"], SecretAccessKey: keys["aws_secret_access_key"],
		SessionToken: cmp.Or(keys["aws_session_token"], keys["aws_security_token"]), SignerType: credentials.SignatureV4,
	}
}

// Keys returns the keys of a credentials file as another such file, without the other profiles.
func Keys(path string) ([]byte, error) {
	keys, err := keyFile(path).Retrieve()
	text := fmt.Appendf(nil, "aws_access_key_id = %s\naws_secret_access_key = %s\n", keys.AccessKeyID, keys.SecretAccessKey)
	if keys.SessionToken != "" {
		text = fmt.Appendf(text, "aws_session_token = %s\n", keys.SessionToken)
	}
	return text, err
}
