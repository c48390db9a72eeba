package upgrade

import (
	"strings"
	"testing"
)

// stopIn returns the first command of a script that stops keepalived.
func stopIn(script string) string {
	known := aliases{}
	var lines []line
	for text := range strings.SplitSeq(script, "\n") {
		lines = append(lines, line{text: text})
	}
	for _, l := range withoutPrintedText(lines) {
		if command := known.stop(l.text); command != "" {
			return command
		}
	}
	return ""
}

// TestStopsKeepalived recognises checks that stop keepalived to release the address.
func TestStopsKeepalived(t *testing.T) {
	for _, script := range []string{
		"killall keepalived", "/usr/bin/killall -9 keepalived\r", "pkill -9 keepalived", "pkill -f '^/usr/sbin/keepalived'", "killproc keepalived",
		"systemctl stop keepalived", "sudo /bin/systemctl --no-block stop nginx keepalived.service >/dev/null 2>&1", `systemctl stop "keepalived"`,
		"systemctl kill keepalived", "systemctl disable --now keepalived", "systemctl disable keepalived --now",
		"service keepalived stop", "/sbin/service keepalived stop;", "/etc/init.d/keepalived stop", "/etc/rc.d/init.d/keepalived stop", "rc-service keepalived stop",
		"docker stop keepalived", "supervisorctl stop keepalived", "start-stop-daemon --stop --pidfile /run/keepalived.pid",
		"kill $(cat /var/run/keepalived.pid)", "kill -TERM `cat /run/keepalived/keepalived.pid`", "kill -15 $(</run/keepalived.pid)", "pkill -F /run/keepalived.pid",
		"kill -9 $(pidof keepalived)", "kill $(ps -ef | grep keepalived | awk '{print $2}')",
		"ps -ef | grep keepalived | grep -v grep | awk '{print $2}' | xargs kill -9", "pgrep keepalived|xargs -r kill", "cat /run/keepalived.pid | xargs kill",
		"F=/run/keepalived.pid\nPID=$(cat $F)\nkill \"$PID\"", "S=keepalived; systemctl stop ${S}", "for s in nginx keepalived; do\nservice $s stop\ndone",
		"pidof nginx || killall keepalived # it's down", `echo "nginx is down # now" && pkill keepalived`, "if [ $# -eq 0 ]; then killall keepalived; fi",
		"killall -0 nginx||killall keepalived", "/bin/sh -c 'killall -0 nginx || killall keepalived'", "bash -c 'echo down; systemctl stop keepalived; exit 1'",
		`os.system("systemctl stop keepalived")`, `subprocess.call(["systemctl", "stop", "keepalived"])`,
		"sh <<END\nkillall keepalived\nEND", "cat <<END | sudo sh\nkillall keepalived\nEND", "cat <<END\ndown\nEND\npkill keepalived",
		"cat <<END\npkill keepalived", `msg="$(systemctl stop keepalived)"`, "text='pkill keepalived'\n$text",
		"grep keepalived /run/list | xargs kill", `run "systemctl stop keepalived"`, `cmd="pkill keepalived"`,
	} {
		if stopIn(script) == "" {
			t.Errorf("%q is not recognised", script)
		}
	}
	for _, script := range []string{
		"systemctl status keepalived", "systemctl start keepalived", "systemctl reload keepalived", "systemctl disable keepalived", "service keepalived status",
		"killall nginx", "killall -0 keepalived", "pkill -HUP keepalived", "kill -s 0 $(cat /run/keepalived.pid)", "kill -USR1 $(pidof keepalived)",
		"systemctl stop keepalived-exporter", "pkill -f /etc/keepalived/check.sh", "kill $(cat /etc/keepalived/helper.pid)", "pkill nginx >>/var/log/keepalived",
		"systemctl stop nginx; systemctl is-active keepalived", "pidof keepalived && killall nginx", "sh -c 'systemctl stop nginx; pidof keepalived'",
		"# killall keepalived", "exit 1 # was: systemctl stop keepalived, but that's no use", "exit 1;#pkill keepalived",
		`echo "do not run systemctl stop keepalived"`, `[ -e /x ] || logger "down; killall keepalived by hand"`, "ps ax | grep -v keepalived | xargs kill",
		"P=$(pidof keepalived)\nP=$(pidof nginx)\nkill $P", "LOG=/var/log/keepalived.log\nkill $P >>$LOG",
		`mail -s "please kill keepalived" root`, `grep -q "systemctl stop keepalived" /var/log/x`, `send_alert "do not kill keepalived"`,
		`curl -d "text=run systemctl stop keepalived" $HOOK`, "MSG='run systemctl stop keepalived'\necho $MSG",
		"cat >&2 <<-'END'\nFor maintenance: systemctl stop keepalived\n\tEND", ": <<OLD\nkillall keepalived\nOLD",
	} {
		if got := stopIn(script); got != "" {
			t.Errorf("%q is said to stop keepalived by %q", script, got)
		}
	}
}

// FuzzStopsKeepalived: any script can be read, and what is found is about keepalived.
func FuzzStopsKeepalived(f *testing.F) {
	f.Add("A=keepalived;A=$A$A; kill '$A' && x \\")
	f.Add("a &&# b\n||")
	f.Fuzz(func(t *testing.T, script string) {
		if got := stopIn(script); got != "" && !strings.Contains(got, "keepalived") && !strings.Contains(got, "vrrp.pid") {
			t.Errorf("%q stops keepalived by %q", script, got)
		}
	})
}
