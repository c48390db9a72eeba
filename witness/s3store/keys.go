package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"syscall"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/solovip/solovip/internal/async/recent"
	"github.com/solovip/solovip/witness/bucket"
)

// maxKeys limits a credentials file. A session token has some kilobytes.
const maxKeys = 64 << 10

// keyFile is the path of a credentials file. The client's own reader is not used: its errors quote the file,
// and it runs a program that the file names.
type keyFile string

// load reads the keys.
func (f keyFile) load() (credentials.Value, error) {
	text, err := f.read()
	if bare, is := errors.AsType[*fs.PathError](err); is {
		err = bare.Err
	}
	if err != nil {
		return credentials.Value{}, bucket.Trouble{
			Why:  fmt.Sprintf("credentials_file %s cannot be read (%v)", f, err),
			Next: "put the store's access key ID and secret access key into " + string(f),
		}
	}
	keys := parseKeys(string(text))
	if keys.AccessKeyID == "" || keys.SecretAccessKey == "" {
		return credentials.Value{}, bucket.Trouble{
			Why: fmt.Sprintf("credentials_file %s is missing the access key ID or the secret access key", f),
			Next: "add the lines aws_access_key_id = ID and aws_secret_access_key = KEY to the file, " +
				"in UTF-8 (if the file has several profiles, solovip uses [default])",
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

// recentKeys is the credentials.Provider of a keyFile. While the disk is slow, the last keys count.
type recentKeys struct {
	*recent.Value[credentials.Value]
}

// Retrieve implements credentials.Provider.
func (k recentKeys) Retrieve() (credentials.Value, error) { return k.Get(context.Background()) }

// RetrieveWithCredContext implements credentials.Provider.
func (k recentKeys) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

// IsExpired implements credentials.Provider.
func (recentKeys) IsExpired() bool { return true }

// comment matches the rest of a line from a # or ; that follows a blank. No key has blanks, so quotes need not be regarded.
var comment = regexp.MustCompile(`\s[#;].*`)

// parseKeys reads the keys of the only profile, or else those of the default one. The names may also be those of environment variables.
func parseKeys(text string) credentials.Value {
	profiles, profile := map[string]map[string]string{}, "default"
	for line := range strings.Lines(strings.TrimPrefix(text, "\uFEFF")) {
		line = strings.TrimPrefix(strings.TrimSpace(comment.ReplaceAllString(line, "")), "export ")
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
	keys, err := keyFile(path).load()
	text := fmt.Appendf(nil, "aws_access_key_id = %s\naws_secret_access_key = %s\n", keys.AccessKeyID, keys.SecretAccessKey)
	if keys.SessionToken != "" {
		text = fmt.Appendf(text, "aws_session_token = %s\n", keys.SessionToken)
	}
	return text, err
}
