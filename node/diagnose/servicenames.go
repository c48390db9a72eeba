package diagnose

import (
	"slices"
	"strings"
)

// This file compares the guarded services of two nodes, which are the services that solovip starts and stops. A guard is the configuration
// block of such a service.
//
// A guard with a start command is known to other nodes by several names: its own, a digest of the command, and the systemd unit if the
// command starts one. To keep a service from running on two nodes, solovip needs all of them, because any one may show that two differently
// written guards run the same service. But when two configurations are compared, the names are alternatives. `mysqld --server-id=1` and
// `mysqld --server-id=2` have different digests, and are still the same service if both guards are called db.

// MissingServices returns the guarded services in the first list that have none of their names in the second list.
// Each is returned by the name of its guard or unit. The first list must be in the order of the configuration.
func MissingServices(names, among []string) (missing []string) {
	for len(names) > 0 {
		service := names[:namesOfFirstService(names)]
		names = names[len(service):]
		if !slices.ContainsFunc(service, func(name string) bool { return slices.Contains(among, name) }) {
			missing = append(missing, service[0])
		}
	}
	return missing
}

// namesOfFirstService returns how many names at the beginning of the list belong to one service. The guard's name comes first. A digest
// follows if the guard has a start command, and then a unit such as nginx.service if that command starts one.
func namesOfFirstService(names []string) int {
	if len(names) < 2 {
		return 1
	}
	program, isDigest := programOfDigest(names[1])
	if !isDigest {
		return 1
	}
	startsUnit := slices.Contains([]string{"systemctl", "service", "invoke-rc.d"}, program)
	if startsUnit && len(names) > 2 && strings.Contains(names[2], ".") {
		return 3
	}
	return 2
}

// programOfDigest reports whether a name is the digest of a start command, as in mysqld-30087d48, and returns the program.
func programOfDigest(name string) (program string, isDigest bool) {
	const digits = 8
	dash := len(name) - digits - 1
	if dash < 1 || name[dash] != '-' || strings.Trim(name[dash+1:], "0123456789abcdef") != "" {
		return "", false
	}
	return strings.TrimPrefix(name[:dash], ServicePrefix), true
}

func isDigest(name string) bool {
	_, is := programOfDigest(name)
	return is
}
