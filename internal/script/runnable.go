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
		return &NotRunnableError{
			Why:    fmt.Sprintf("the user %s may not execute it", user),
			Remedy: fmt.Sprintf("let %s read and execute it, and enter the directories above it; or run it as a different user", user),
		}
	}
	return readable(path)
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

// readable returns a flaw if the kernel could not run a program because of its first line.
func readable(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return nil // a program need not be readable for everybody
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, err := io.ReadFull(f, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	head = head[:n]
	const remedy = "add #!/bin/sh, or the right interpreter, as its first line"
	line, shebang := bytes.CutPrefix(head, []byte("#!"))
	if !shebang {
		if bytes.IndexByte(head, 0) >= 0 {
			return nil // no text
		}
		return &NotRunnableError{Why: "it is a text file that does not begin with #!, so the kernel cannot run it", Remedy: remedy}
	}
	line, _, _ = bytes.Cut(line, []byte("\n"))
	reader, _, _ := strings.Cut(strings.Trim(string(line), " \t"), " ")
	reader, _, _ = strings.Cut(reader, "\t")
	switch _, err := exec.LookPath(reader); {
	case err == nil:
		return nil
	case strings.HasSuffix(reader, "\r"):
		return &NotRunnableError{
			Why:    "it has Windows line endings, so the kernel cannot run it",
			Remedy: "convert it: sed -i 's/\\r$//' " + path,
		}
	default:
		return &NotRunnableError{Why: fmt.Sprintf("its first line names %q, which cannot be run", reader), Remedy: remedy}
	}
}
