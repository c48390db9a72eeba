package vm

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ErrMissing says that this host lacks something that a machine needs.
var ErrMissing = errors.New("`make deps` in the source of solovip installs all that virtual machines need")

type kernel struct {
	dir     string
	release string
	modules map[string]module   // by name
	soft    map[string][]string // by name: the names of other modules that it also wants
}

// module is the file of a kernel module.
type module struct {
	path  string   // relative to the directory of modules
	needs []string // the paths of all modules that have to be loaded before it
}

// kernelKind is the argument with which kernel.sh downloads a kernel.
type kernelKind string

const (
	hostKernel   kernelKind = ""
	oldestKernel kernelKind = "oldest"
	arm64Kernel  kernelKind = "arm64"
)

func (m Machine) kernelKind() kernelKind {
	switch {
	case m.ARM64:
		return arm64Kernel
	case m.Oldest:
		return oldestKernel
	}
	return hostKernel
}

// findKernel returns the kernel of this kind that kernel.sh has downloaded last.
func findKernel(kind kernelKind) (*kernel, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("find the kernel for virtual machines: %w", err)
	}
	dir, script := filepath.Join(cache, "solovip", "vm"), "lab/vm/kernel.sh"
	if kind != hostKernel {
		dir += "-" + string(kind)
		script = "`" + script + " " + string(kind) + "`"
	}
	found, err := filepath.Glob(filepath.Join(dir, "*", "vmlinux"))
	if err != nil || len(found) == 0 {
		return nil, fmt.Errorf("no kernel for virtual machines in %s; %s in the source of solovip downloads it (%w)", dir, script, ErrMissing)
	}
	newest, at := "", int64(0)
	for _, path := range found {
		if info, err := os.Stat(path); err == nil && info.ModTime().UnixNano() > at {
			newest, at = filepath.Dir(path), info.ModTime().UnixNano()
		}
	}
	k := &kernel{dir: newest, release: filepath.Base(newest), modules: map[string]module{}, soft: map[string][]string{}}
	index, err := os.ReadFile(filepath.Join(k.moduleDir(), "modules.dep"))
	if err != nil {
		return nil, fmt.Errorf("read the index of the kernel's modules: %w", err)
	}
	for line := range strings.Lines(string(index)) {
		path, needs, _ := strings.Cut(strings.TrimSpace(line), ":")
		k.modules[moduleName(path)] = module{path: path, needs: strings.Fields(needs)}
	}
	return k, k.readSoft()
}

func (k *kernel) moduleDir() string { return filepath.Join(k.dir, "lib", "modules", k.release) }

// moduleName returns the module's name for a file, always with underscores.
func moduleName(path string) string {
	return strings.ReplaceAll(strings.TrimSuffix(filepath.Base(path), ".ko"), "-", "_")
}

// files returns all module files that these modules need. modprobe takes care of the order.
func (k *kernel) files(names []string) ([]string, error) {
	var files []string
	seen := map[string]bool{}
	add := func(path string) {
		if !seen[path] {
			seen[path] = true
			files = append(files, path)
		}
	}
	for len(names) > 0 {
		name, _, _ := strings.Cut(names[0], " ") // parameters may follow
		names = names[1:]
		m, ok := k.modules[moduleName(name)]
		if !ok {
			return nil, fmt.Errorf("kernel %s has no module %s here: kernel.sh unpacks those for networks and watchdogs (%w)", k.release, name, ErrMissing)
		}
		for _, path := range append(m.needs, m.path) {
			if !seen[path] {
				names = append(names, k.soft[moduleName(path)]...)
			}
			add(path)
		}
	}
	return files, nil
}

// readSoft reads which other modules a module wants although it is not linked to them. "softdep MODULE pre: NAME" names
// them, and NAME may be an alias of several modules.
func (k *kernel) readSoft() error {
	soft, err := os.ReadFile(filepath.Join(k.moduleDir(), "modules.softdep"))
	if err != nil {
		return fmt.Errorf("read what the kernel's modules want: %w", err)
	}
	alias, err := os.ReadFile(filepath.Join(k.moduleDir(), "modules.alias"))
	if err != nil {
		return fmt.Errorf("read the other names of the kernel's modules: %w", err)
	}
	for line := range strings.Lines(string(soft)) {
		words := strings.Fields(line)
		if len(words) != 4 || words[2] != "pre:" {
			continue
		}
		for line := range strings.Lines(string(alias)) {
			if a := strings.Fields(line); len(a) == 3 && a[1] == words[3] && k.modules[a[2]].path != "" {
				k.soft[words[1]] = append(k.soft[words[1]], a[2])
			}
		}
	}
	return nil
}
