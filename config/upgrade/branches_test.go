package upgrade

import (
	"testing"

	"github.com/solovip/solovip/config/reading"
)

// FuzzFollow: any notify script can be followed, and nothing in it runs after an exit in its first line.
func FuzzFollow(f *testing.F) {
	f.Add("case $3 in\nBACKUP|FAULT) systemctl stop nginx;;\n*) systemctl start nginx\nesac")
	f.Add("down() { [ $1 = BACKUP ] && service nginx stop || down $1; }\ndown \"$3\"")
	f.Add("S=$3\nif test $S != MASTER -o x; then systemctl stop nginx; else exit; fi; fi }")
	f.Fuzz(func(t *testing.T, script string) {
		surestMove(script)
		if surestMove("exit 0\n"+script) != never {
			t.Errorf("%q moves a service after an exit", script)
		}
	})
}

func surestMove(script string) certainty {
	read := func(string) ([]byte, error) { return []byte(script), nil }
	w := writer{Options: Options{ReadFile: read}}
	command := reading.Command{Text: "/notify.sh", Args: []string{"/notify.sh"}}
	surest := never
	w.follow(command, []string{"INSTANCE", "VI_1", "BACKUP"}, func(_ move, runs certainty) { surest = max(surest, runs) })
	return surest
}
