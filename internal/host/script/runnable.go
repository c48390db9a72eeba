package script

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// NotRunnableError says why a program that is there cannot be run, and what to do about it.
type NotRunnableError struct{ Why, Remedy string }

// Error returns the reason.
func (f *NotRunnableError) Error() string { return f.Why }

// Runnable returns an error if a program is not there, or a [NotRunnableError] if a user cannot run it. user is "user[:group]"; empty:
// the user of this process.
func Runnable(name, user string) error {
	path, err := exec.LookPath(name)
	if err != nil {
		return err
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	if user != "" && !permitted(path, user) {
		return forbidden(user)
	}
	_, err = interpreterOf(path)
	return err
}

func forbidden(user string) error {
	return &NotRunnableError{
		Why: fmt.Sprintf("the user %s is not allowed to execute this file", user),
		Remedy: fmt.Sprintf("give the user %s permission to read and execute the file and to access its parent directories; "+
			"or run it as a different user", user),
	}
}

// Unstarted reports whether an error of [Script.Run] says that the program could not be started: it is missing, may not be
// executed, or is being written, its user does not exist, or this host lacks memory. So it has no result.
func Unstarted(err error) bool {
	_, account := errors.AsType[user.UnknownUserError](err)
	_, group := errors.AsType[user.UnknownGroupError](err)
	return account || group || slices.ContainsFunc([]error{
		exec.ErrNotFound, fs.ErrNotExist, fs.ErrPermission, syscall.ENOEXEC, syscall.ETXTBSY, syscall.EAGAIN, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE,
	}, func(why error) bool { return errors.Is(err, why) })
}

// permitted reports whether a user may execute a program. It asks the kernel as that user, because modes do not tell all. If
// this process cannot do that, the answer is yes.
func permitted(path, user string) bool {
	const limit = 5 * time.Second
	err := Script{Args: []string{"test", "-x", path}, User: user}.Run(context.Background(), limit)
	_, no := errors.AsType[*exec.ExitError](err)
	return !no
}

// headSize is how much of a program the kernel reads to find out how to run it.
const headSize = 256

const firstLineRemedy = "make #!/bin/sh, or the right interpreter, the first line of the script"

var errNoShebang = &NotRunnableError{Why: "the script does not begin with #!, so the kernel cannot run it", Remedy: firstLineRemedy}

// interpreterOf returns the words after the #! of a script, and an error if the kernel could not run the program because of that line.
func interpreterOf(path string) ([]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil // a program need not be readable for everybody
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, err := io.ReadFull(f, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, err
	}
	head = head[:n]
	line, shebang := bytes.CutPrefix(head, []byte("#!"))
	if !shebang {
		if bytes.IndexByte(head, 0) >= 0 {
			return nil, nil // no text
		}
		return nil, errNoShebang
	}
	line, _, _ = bytes.Cut(line, []byte("\n"))
	words := strings.FieldsFunc(string(line), func(r rune) bool { return r == ' ' || r == '\t' })
	if len(words) == 0 {
		return nil, missingInterpreter("")
	}
	switch _, err := exec.LookPath(words[0]); {
	case err == nil:
		return words, nil
	case strings.HasSuffix(words[0], "\r"):
		return nil, &NotRunnableError{
			Why:    "the script has Windows line endings, so the kernel cannot run it",
			Remedy: "convert the line endings: sed -i 's/\\r$//' " + path,
		}
	default:
		return words, missingInterpreter(words[0])
	}
}

func missingInterpreter(name string) error {
	why := fmt.Sprintf("the script's first line names the interpreter %q, which cannot be run", name)
	return &NotRunnableError{Why: why, Remedy: firstLineRemedy}
}
