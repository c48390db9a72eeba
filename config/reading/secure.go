package reading

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// defaultScriptUser is the user that runs scripts without a user of their own, if it exists.
const defaultScriptUser = "keepalived_script"

// scriptRules say which user runs scripts, and which scripts must not run, as in keepalived.
type scriptRules struct {
	user   string      // runs scripts that name none; empty: the user of this process
	secure syntax.Word // enable_script_security; zero: not given
	named  syntax.Word // script_user; zero: not given
	noUser string      // why there is no user for scripts that name none; empty: there is one
	told   bool        // it was reported that scripts are dropped for this reason
	asked  bool        // there is a script that can be run
	warned bool        // without enable_script_security: a warning was given about a script that others can change
}

// ScriptRule reads the keywords of global_defs about the user that runs scripts. It returns false for any other keyword.
func (r *Reader) ScriptRule(n *syntax.Node) bool {
	switch n.Keyword() {
	case "script_user":
		r.rules.named = n.Args()[0]
		if user, ok := r.User(n.Args(), "scripts that do not specify a user of their own are not run"); ok {
			r.rules.user, r.rules.noUser = user, ""
		} else {
			r.rules.noUser, r.rules.told = "script_user", true
		}
	case "enable_script_security":
		r.rules.secure = n.Head()
	default:
		return false
	}
	return true
}

// ScriptUser returns the user for scripts that name none, when all of global_defs has been read: script_user, else
// keepalived_script, else the user of this process, which is empty. With enable_script_security, that must not be root
// by default.
func (r *Reader) ScriptUser() string {
	rules := &r.rules
	switch {
	case !rules.named.Pos.IsZero(): // ScriptRule has already looked up the user
	case r.userExists(defaultScriptUser):
		rules.user = defaultScriptUser
	case !rules.secure.Pos.IsZero():
		rules.noUser = "enable_script_security is set, but there is no script_user, and this host has no user " + defaultScriptUser
	}
	return rules.user
}

func (r *Reader) userExists(name string) bool {
	_, err := r.host.User(name, "")
	return err == nil
}

// MayRun reports whether a script may run as the given user or, if that is empty, as the default one. n is
// the script's statement. If it may not run, a warning ends with effect.
func (r *Reader) MayRun(n *syntax.Node, c Command, user, effect string) bool {
	rules := &r.rules
	rules.asked = rules.asked || len(c.Args) > 0 && r.host.Program(c.Args[0], user) == nil
	if user == "" {
		if rules.noUser != "" {
			r.reportNoUser()
			return false
		}
		user = rules.user
	}
	if !r.isRoot(user) {
		return true
	}
	err := r.host.Safe(c.Args)
	switch {
	case err == nil:
		return true
	case !rules.secure.Pos.IsZero() && r.host.Program(c.Args[0], user) != nil:
		return false // already reported
	case !rules.secure.Pos.IsZero():
		r.Advise(n.Args()[0],
			"make the file and its parent directories owned and writable only by root, or run the script as a different user",
			"%s is not run as root, because other users could change what it does (%v): %s", n.Keyword(), err, effect)
		return false
	case !rules.warned && !errors.Is(err, fs.ErrNotExist):
		rules.warned = true
		r.Advise(n.Args()[0], "make root the owner of the file and its parent directories; to prevent such scripts from running, "+
			"add enable_script_security to global_defs",
			"%s runs as root, and other users can change what it does: %v", n.Keyword(), err)
	}
	return true
}

// Insecure reports whether there are scripts, and no enable_script_security.
func (r *Reader) Insecure() bool { return r.rules.asked && r.rules.secure.Pos.IsZero() }

// reportNoUser reports once that scripts are dropped because there is no user to run them.
func (r *Reader) reportNoUser() {
	if r.rules.told {
		return
	}
	r.rules.told = true
	at := r.rules.named
	if at.Pos.IsZero() {
		at = r.rules.secure
	}
	r.Warn(at, "set script_user to a user that exists on this host (root, if the scripts need it)",
		"%s: scripts that do not specify a user of their own are not run, as in keepalived", r.rules.noUser)
}

// isRoot reports whether a "user[:group]" is root. An empty user is root too.
func (r *Reader) isRoot(user string) bool {
	if user == "" {
		return true
	}
	name, _, _ := strings.Cut(user, ":")
	root, err := r.host.User(name, "")
	return err == nil && root
}

// OwnProgram checks a program of one of solovip's own blocks, which always runs as root. With
// enable_script_security it is an error if other users can change the program. Ignoring it would be worse
// than not starting: the guarded service could not be stopped, or the node could not be fenced.
func (r *Reader) OwnProgram(w syntax.Word, what string, args []string) {
	if r.rules.secure.Pos.IsZero() {
		return
	}
	if err := r.host.Safe(args); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Fail(w, "make the file and its parent directories owned and writable only by root",
			"%s would run as root, which enable_script_security forbids because other users could change what it does: %v", what, err)
	}
}

// User reads "name [group]" and returns "name" or "name:group". If the user or group does not exist, it adds
// a warning that ends with effect.
func (r *Reader) User(args []syntax.Word, effect string) (string, bool) {
	name, group := args[0].Text, ""
	if len(args) > 1 {
		group = strings.TrimPrefix(args[1].Text, ":")
	}
	if _, err := r.host.User(name, group); err != nil {
		r.Warn(args[0], "specify a user (and optionally a group) that exists on this host", "%v: %s", err, effect)
		return "", false
	}
	if group == "" {
		return name, true
	}
	return name + ":" + group, true
}
