package script

import "testing"

// TestNeedsShell: syntax that needs a shell is found, and a URL is not mistaken for it.
func TestNeedsShell(t *testing.T) {
	tests := []struct{ text, shell string }{
		{"/bin/check a b", ""},
		{"/bin/check http://x/?a=1&b=2;c|d>e", ""},
		{"/bin/sh -c '[ -f /x ] && exit 1'", ""},
		{"/bin/check -> a", ""},
		{"/bin/check <arg_list>", ""},
		{"[ -f /x ]", ""},
		{"[ -f /x ] && exit 1", "/bin/sh"},
		{"/bin/check; /bin/other", "/bin/sh"},
		{"/bin/check | /bin/grep x", "/bin/sh"},
		{"/bin/check >/dev/null", "/bin/sh"},
		{"/bin/check 2>&1", "/bin/sh"},
		{"/bin/check > /dev/null", "/bin/sh"},
		{"/bin/check `date`", "/bin/sh"},
		{"/bin/check $(date)", "/bin/sh"},
		{"if true; then exit 1; fi", "/bin/sh"},
		{"! /bin/check", "/bin/sh"},
		{"exit 0", "/bin/sh"},
		{"[[ -f /x ]]", "/bin/bash"},
		{"/bin/check &>/dev/null", "/bin/bash"},
		{"/bin/diff <(date) x", "/bin/bash"},
		{"</dev/tcp/127.0.0.1/6443", "/bin/bash"},
		{"exec 3<> /dev/udp/10.0.0.1/53", "/bin/bash"},
		{"curl http://10.0.0.1/dev/tcp/", ""},
	}
	for _, tt := range tests {
		if _, got := NeedsShell(tt.text); got != tt.shell {
			t.Errorf("NeedsShell(%q) = %q, want %q", tt.text, got, tt.shell)
		}
	}
}
