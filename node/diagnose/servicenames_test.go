package diagnose

import (
	"strings"
	"testing"
)

func TestAServiceIsMissingOnlyIfNoneOfItsNamesIsThere(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ names, among, want string }{
		{"db mysqld-30087d48", "db mysqld-0a1b2c3d", ""},
		{"db mysqld-30087d48", "sql mysqld-30087d48", ""},
		{"web systemctl-30087d48 nginx.service", "nginx.service", ""},
		{"db mysqld-30087d48", "sql mysqld-0a1b2c3d", "db"},
		{"db mysqld-30087d48 nginx.service", "db mysqld-30087d48", "nginx.service"},
		{"nginx.service db mysqld-30087d48", "nginx.service", "db"},
	} {
		if got := strings.Join(MissingServices(strings.Fields(c.names), strings.Fields(c.among)), " "); got != c.want {
			t.Errorf("of %q, %q lacks %q; want %q", c.names, c.among, got, c.want)
		}
	}
}
