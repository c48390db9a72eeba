package preflight

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file reads the command line and the configuration files of a running dnsmasq, to find its settings
// `dhcp-range=...,constructor:INTERFACE`. checkRouterAdverts needs them to warn of VIPs whose prefix dnsmasq would not advertise.

// dnsmasqOption is an option of dnsmasq(8), by its long name.
type dnsmasqOption struct{ name, value string }

// constructors returns the interfaces from whose addresses dnsmasq, run with this command line, derives its IPv6 ranges. A name may end in
// the wildcard *.
func constructors(command []string) (interfaces []string) {
	read := map[string]bool{} // files may include each other
	for options := dnsmasqArguments(command); len(options) > 0; options = options[1:] {
		var files []string
		fields := strings.Split(options[0].value, ",")
		switch options[0].name {
		case "conf-file":
			files = fields[:1]
		case "conf-dir":
			files, _ = filepath.Glob(filepath.Join(fields[0], "[^.#]*[^~]")) // a bad name has no files
		case "dhcp-range":
			for _, field := range fields {
				name, is := strings.CutPrefix(strings.TrimSpace(field), "constructor:")
				if is {
					interfaces = append(interfaces, name)
				}
			}
		}
		for _, file := range files {
			if !read[file] {
				read[file] = true
				options = append(options, dnsmasqFile(file)...)
			}
		}
	}
	return interfaces
}

// dnsmasqArguments returns the options of a command line that can define ranges. It adds the default configuration file if none is named.
func dnsmasqArguments(command []string) (options []dnsmasqOption) {
	names := map[string]string{
		"-C": "conf-file", "--conf-file": "conf-file",
		"-7": "conf-dir", "--conf-dir": "conf-dir",
		"-F": "dhcp-range", "--dhcp-range": "dhcp-range",
	}
	for i, word := range command {
		flag, value, joined := strings.Cut(word, "=")
		if !joined && i+1 < len(command) {
			value = command[i+1]
		}
		if names[flag] != "" {
			options = append(options, dnsmasqOption{names[flag], value})
		}
	}
	if !slices.ContainsFunc(options, func(o dnsmasqOption) bool { return o.name == "conf-file" }) {
		options = append(options, dnsmasqOption{"conf-file", "/etc/dnsmasq.conf"})
	}
	return options
}

// dnsmasqFile returns the options in a regular file of up to 1 MiB. A larger file is assumed to be a list of names, and is skipped.
func dnsmasqFile(path string) (options []dnsmasqOption) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
		return nil
	}
	text, _ := os.ReadFile(path) // if the file cannot be read, only a warning is lost
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		name, value, has := strings.Cut(line, "=")
		if has {
			options = append(options, dnsmasqOption{strings.TrimSpace(name), strings.TrimSpace(value)})
		}
	}
	return options
}
