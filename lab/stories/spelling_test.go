package stories_test

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// A live upgrade and a reload say that a keyword is mistyped, and suggest the spelling.
func TestLoadingAFileSuggestsSpellings(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Instance: "priorty 120"})
	c.Start()
	expectAnswer(t, c.N1, "node --take-over", 0, "live upgrade complete", `"priorty"`, `did you mean "priority"?`)
	expectAnswer(t, c.N1, "reload", 0, `"priorty"`, `did you mean "priority"?`)
	expectAnswer(t, c.N1, "reload --all", 0, `"priorty"`, `did you mean "priority"?`)

	c.N1.Shell(`printf 'guard web {\nhealth http://127.0.0.1/ try_vpi\n}\n' >>` + cluster.ConfFile)
	for _, command := range []string{"reload", "reload --all"} {
		expectAnswer(t, c.N1, command, 1, `"try_vpi"`, `did you mean "try_vip"?`)
	}
}
