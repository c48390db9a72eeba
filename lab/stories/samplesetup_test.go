package stories_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// This file has what the samples need whose hosts have more than one link, or more than solovip's files.

// followReadme runs the commands of the sample's README.md on a node, in a copy of the sample. member is the node's name there.
func (s *sampleSite) followReadme(name, member string) {
	s.t.Helper()
	err := fs.WalkDir(os.DirFS(s.dir), ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			s.copy(name, file, "/srv/sample/"+file)
		}
		return err
	})
	_, commands, found := strings.Cut(textOf(s.t, filepath.Join(s.dir, "README.md")), "```sh\n")
	if err != nil || !found {
		s.t.Fatalf("%s: %v; its README.md has commands: %t", s.dir, err, found)
	}
	commands, _, _ = strings.Cut(commands, "```")
	s.node(name).must("sh", "-ec", "cd /srv/sample; NODE="+member+"\n"+commands)
}

// powerOnWired is powerOn for a host that wire has to connect before its units start.
func (s *sampleSite) powerOnWired(name string, wire func(name string)) {
	s.t.Helper()
	s.await(name+" is off", func() bool { return !lives(s.node(name).pid) })
	h := s.boot(name)
	wire(name)
	h.must("sh", "-ec", "cd /etc/systemd/system/multi-user.target.wants; systemctl start --no-block *")
}

// sh runs shell commands in the network namespace of a machine, or of the switch "sw".
func (b *bench) sh(name, commands string) {
	b.t.Helper()
	b.run("ip", "netns", "exec", b.ns(name), "sh", "-ec", commands)
}
