package netns

import (
	"errors"
	"fmt"
	"os"
)

// refusedError is the host's refusal to set a stage up. Some hosts refuse the user namespace. Ubuntu 24.04 grants it, and
// refuses what is done in it.
type refusedError struct{ cause error }

func (e refusedError) Error() string { return e.cause.Error() }

// Unwrap adds os.ErrPermission, because a cause that comes from the stage is only text.
func (e refusedError) Unwrap() []error { return []error{e.cause, os.ErrPermission} }

// withRemedy is for the runner to call: in its namespace the stage is always root.
func (e refusedError) withRemedy() error {
	if os.Geteuid() == 0 {
		return fmt.Errorf("%w; even root is not allowed to use namespaces here: run the lab as root on a host, "+
			"or in a privileged container", e)
	}
	return fmt.Errorf("%w; this host restricts the namespaces of ordinary users (see sysctl user.max_user_namespaces, "+
		"kernel.unprivileged_userns_clone and kernel.apparmor_restrict_unprivileged_userns): run the lab as root", e)
}

// markRefusal returns an error of the set-up as a refusedError, if it comes from a lack of rights.
func markRefusal(err error) error {
	if errors.Is(err, os.ErrPermission) {
		return refusedError{err}
	}
	return err
}
