package member

import (
	"io/fs"
	"maps"
	"os"
	"syscall"
)

// Stamps records the state of a configuration's files and directories at one time, so that an edit can be detected without reading them.
// The keys are the names that [Files] uses.
type Stamps map[string]stamp

// stamp changes whenever a file is written or replaced. It is zero for a missing file.
type stamp struct {
	mode    fs.FileMode
	inode   uint64
	size    int64
	changed syscall.Timespec // the ctime; unlike the mtime, no program can set it back
}

func stampOf(name string) stamp {
	info, err := os.Stat("/" + name)
	if err != nil {
		return stamp{}
	}
	s := stamp{mode: info.Mode(), size: info.Size()}
	if raw, is := info.Sys().(*syscall.Stat_t); is {
		s.inode = raw.Ino
		s.changed = raw.Ctim
	}
	return s
}

// Again returns the current stamps of the same files. It does not read their contents.
func (s Stamps) Again() Stamps {
	now := make(Stamps, len(s))
	for name := range s {
		now[name] = stampOf(name)
	}
	return now
}

// HasPipe reports whether one of the files is a named pipe. Reading a pipe again would take its text away from the next reload.
func (s Stamps) HasPipe() bool {
	for _, one := range s {
		if one.mode&fs.ModeNamedPipe != 0 {
			return true
		}
	}
	return false
}

// note records the stamp of a file, unless it already has one. It is called before the file is read, so that no later edit is missed.
func (f *Files) note(name string) {
	now := stampOf(name)
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.stamps[name]; !known {
		f.stamps[name] = now
	}
}

// Stamps returns the stamps of everything that was read, listed or looked for.
func (f *Files) Stamps() Stamps {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.stamps)
}

// Texts returns what was read, by name. The caller must not change the texts.
func (f *Files) Texts() map[string][]byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.kept)
}
