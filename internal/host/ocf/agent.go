package ocf

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Root is where distributions install the agents and their libraries.
const Root = "/usr/lib/ocf"

// Agent is a resource agent with the parameters of one resource. The zero Agent is none.
type Agent struct {
	Provider, Type string
	Parameters     []Parameter
	Promotable     bool // the resource runs on every node, and is promoted on one
}

// Parameter is a parameter of a resource.
type Parameter struct{ Name, Value string }

var (
	agentName     = regexp.MustCompile(`^(?:ocf:)?(\w[\w.-]*):(\w[\w.-]*)$`)
	parameterName = regexp.MustCompile(`^\w[\w-]*$`)
)

// Named returns the agent with a name as heartbeat:Filesystem or ocf:heartbeat:Filesystem; false: it is no such name.
func Named(name string) (Agent, bool) {
	parts := agentName.FindStringSubmatch(name)
	if parts == nil {
		return Agent{}, false
	}
	return Agent{Provider: parts[1], Type: parts[2]}, true
}

// IsParameter reports whether the word can be the name of a parameter.
func IsParameter(word string) bool { return parameterName.MatchString(word) }

// Path returns the agent's program.
func (a Agent) Path() string { return filepath.Join(Root, "resource.d", a.Provider, a.Type) }

// Prefixes in the environment of an agent.
const (
	typeVariable = "OCF_RESOURCE_TYPE="
	parameter    = "OCF_RESKEY_"
	meta         = parameter + "CRM_meta_" // not in the API, but most agents read these
)

// Env returns the environment for all actions on the resource with this name.
func (a Agent) Env(resource string) []string {
	env := []string{
		"OCF_ROOT=" + Root, "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1",
		"OCF_RESOURCE_INSTANCE=" + resource, "OCF_RESOURCE_PROVIDER=" + a.Provider, typeVariable + a.Type,
	}
	for _, p := range a.Parameters {
		env = append(env, parameter+p.Name+"="+p.Value)
	}
	if a.Promotable {
		env = append(env, meta+"promotable=true", meta+"master_max=1", meta+"promoted_max=1", meta+"master_node_max=1", meta+"promoted_node_max=1")
	}
	return env
}

// IsEnv reports whether Env has made this environment.
func IsEnv(env []string) bool {
	return slices.ContainsFunc(env, func(v string) bool { return strings.HasPrefix(v, typeVariable) })
}

// Given returns the names of the parameters in an environment.
func Given(env []string) []string {
	var names []string
	for _, v := range env {
		if rest, is := strings.CutPrefix(v, parameter); is && !strings.HasPrefix(v, meta) {
			name, _, _ := strings.Cut(rest, "=")
			names = append(names, name)
		}
	}
	return names
}

// Timing returns what one action gets in addition: the time that it has, and how often it is repeated. A monitor with the interval 0 is a
// probe, for which a stopped resource is no error.
func Timing(timeout, interval time.Duration) []string {
	return []string{fmt.Sprintf("%stimeout=%d", meta, timeout.Milliseconds()), fmt.Sprintf("%sinterval=%d", meta, interval.Milliseconds())}
}

// The actions.
const (
	Start    = "start"
	Stop     = "stop"
	Monitor  = "monitor"
	Promote  = "promote"
	Demote   = "demote"
	Validate = "validate-all"
	MetaData = "meta-data"
)

// Code is the exit status of an action. As an error it says what it means.
type Code int //nolint:errname // the names of OCF

// The codes.
//
//nolint:errname // the names of OCF
const (
	Success          Code = 0
	Failed           Code = 1
	BadArguments     Code = 2
	Unimplemented    Code = 3
	NoPrivilege      Code = 4
	NotInstalled     Code = 5
	NotConfigured    Code = 6
	NotRunning       Code = 7
	Promoted         Code = 8
	FailedPromoted   Code = 9
	Degraded         Code = 190
	DegradedPromoted Code = 191
)

// Error returns the number and its meaning.
func (c Code) Error() string {
	meaning, known := map[Code]string{
		Success: "success", Failed: "failed",
		BadArguments: "a parameter is invalid on this host", Unimplemented: "the agent does not implement this action",
		NoPrivilege: "not privileged", NotInstalled: "a required component is not installed",
		NotConfigured: "the parameters are wrong", NotRunning: "not running",
		Promoted: "promoted", FailedPromoted: "failed in the promoted role",
		Degraded: "degraded", DegradedPromoted: "degraded in the promoted role",
	}[c]
	if !known {
		meaning = "not an OCF exit code"
	}
	return fmt.Sprintf("exit status %d (%s)", int(c), meaning)
}

// Runs reports whether the result of a monitor says that the resource works, in either role.
func (c Code) Runs() bool {
	return c == Success || c == Degraded || c == Promoted || c == DegradedPromoted
}
