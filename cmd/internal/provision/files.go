package provision

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing/fstest"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/internal/disk/durable"
)

// This file has the paths in the configuration directory, and the functions that read and write the files there.

// Dir is the configuration directory, usually /etc/solovip.
type Dir string

func (d Dir) conf() string      { return filepath.Join(string(d), "solovip.conf") }
func (d Dir) cluster() string   { return filepath.Join(string(d), "cluster.conf") }
func (d Dir) meshKey() string   { return filepath.Join(string(d), "mesh.key") }
func (d Dir) tls() string       { return filepath.Join(string(d), "tls") }
func (d Dir) ca() string        { return filepath.Join(d.tls(), "ca.pem") }
func (d Dir) cert() string      { return filepath.Join(d.tls(), "host.pem") }
func (d Dir) key() string       { return filepath.Join(d.tls(), "host-key.pem") }
func (d Dir) enrolment() string { return filepath.Join(string(d), "enrolment") }
func (d Dir) clusters() string  { return filepath.Join(string(d), "clusters") } // a witness's additional clusters

func (d Dir) bucketKeys() string { return filepath.Join(string(d), "bucket.credentials") }
func (d Dir) bucketCA() string   { return filepath.Join(d.tls(), "bucket-ca.pem") }

// site loads the configuration from the given file system, which usually overlays drafts. If files is nil, it reads the real files.
func (d Dir) site(files fs.FS) (*config.Site, *config.Report) {
	return config.LoadSite(d.conf(), config.Options{FS: files})
}

// readConf returns the text of solovip.conf, and whether it contains anything but comments. Earlier packages installed a file with only
// comments, which does not count as a configuration.
func (d Dir) readConf() (text []byte, configured bool, err error) {
	text, err = os.ReadFile(d.conf())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return text, slices.ContainsFunc(strings.Split(string(text), "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return line != "" && line[0] != '#' && line[0] != '!'
	}), err
}

// writeSecrets writes files that only root may read, and creates their directories.
func writeSecrets(files map[string][]byte) error {
	for path, text := range files {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := durable.WriteFile(path, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// ensureMeshKey creates a mesh key, unless the file already exists, as it may after an interrupted attempt.
func ensureMeshKey(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	key, err := mesh.NewKey(rand.Reader)
	if err != nil {
		return err
	}
	return mesh.WriteKey(path, key)
}

// drafts holds the new texts of configuration files by their full paths, so that they can be validated before they are written. As an
// fs.FS, it shows the real file system with the drafts laid over it.
type drafts map[string][]byte

// inMemory returns a file system with only the drafts.
func (d drafts) inMemory() fstest.MapFS {
	m := fstest.MapFS{}
	for path, text := range d {
		m[strings.TrimPrefix(path, "/")] = &fstest.MapFile{Data: text, Mode: 0o644}
	}
	return m
}

// Open implements fs.FS.
func (d drafts) Open(name string) (fs.File, error) {
	if _, drafted := d["/"+name]; !drafted {
		if f, err := os.DirFS("/").Open(name); !errors.Is(err, fs.ErrNotExist) {
			return f, err
		}
	}
	return d.inMemory().Open(name) // this also opens a directory that exists only in the drafts
}

// ReadDir implements fs.ReadDirFS, so that include patterns match drafts.
func (d drafts) ReadDir(name string) ([]fs.DirEntry, error) {
	all, err := fs.ReadDir(os.DirFS("/"), name)
	if drafted, draftErr := d.inMemory().ReadDir(name); draftErr == nil {
		all, err = append(all, drafted...), nil
	}
	byName := func(a, b fs.DirEntry) int { return cmp.Compare(a.Name(), b.Name()) }
	slices.SortStableFunc(all, byName)
	return slices.CompactFunc(all, func(a, b fs.DirEntry) bool { return byName(a, b) == 0 }), err
}

// commandGuard matches a command in a guard block, which configures a service, even if the line is commented out. Such a command was copied
// from one of the operator's scripts and may contain a password, so write does not make the file world-readable.
var commandGuard = regexp.MustCompile(`(?m)^[#\s]*(start|stop|status|health) +"`)

// write writes the drafts for the given paths in order, and skips a path that has no draft. List a file after the files that it includes,
// so that an interruption leaves no broken include.
func (d drafts) write(paths ...string) error {
	for _, path := range paths {
		text, ok := d[path]
		if !ok {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		mode := fs.FileMode(0o644)
		if info, err := os.Stat(path); err == nil {
			mode = info.Mode().Perm() // keep the permissions, because an operator may have added secrets
		}
		if commandGuard.Match(text) {
			mode &^= 0o007
		}
		if err := durable.WriteFile(path, text, mode); err != nil {
			return err
		}
	}
	return nil
}
