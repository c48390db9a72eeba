package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

const guardWithRoles = `guard db {
    protects VI_1
    before_address
    start "/bin/sh @DIR@/db start"
    stop "/bin/sh @DIR@/db stop"
    status "/bin/sh @DIR@/db status"
    promote "/bin/sh @DIR@/db promote"
    role "/bin/sh @DIR@/db role"
    health_timeout 10
}
`

// serverWithRoles is a server that takes a while to start, so the start is under way when its group ends.
const serverWithRoles = `cd @DIR@
case $1 in
start) sleep 1; touch running ;;
stop) rm -f running primary ;;
status) test -e running ;;
promote) touch primary; echo "$2" >promoted-by ;;
role) if [ -e primary ]; then echo primary; else echo standby; fi ;;
esac
`

// TestReplacedGroupStartsUndisturbed changes the guard of a database on the holder, which replaces the group by a new one of the
// same name. The old group has just demoted the server and is starting it again, and that start is cancelled. If the new group took
// this for a failure of its own, it would stop the server that it has just started.
func TestReplacedGroupStartsUndisturbed(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guardWithRoles})
	for _, node := range c.Nodes() {
		node.Write("db", serverWithRoles, 0o644)
	}
	c.Start()
	c.N2.Must("standby", "on", "--yes")

	c.N1.Shell(`sed -i 's/ promote"/ promote new"/' ` + cluster.ConfFile)
	c.N1.Must("reload")
	c.Await("the new group promotes the server", func() bool { return c.N1.Shell("cat promoted-by") == "new\n" })
	c.AwaitHolder(c.N1)
	if log := c.N1.Log(); strings.Contains(log, "did not start") {
		t.Errorf("no start has failed, but the log says so:\n%s", log)
	}
}
