package upgrade

import (
	"slices"
	"testing"
)

// TestMoves checks the ways in which notify scripts start and stop services.
func TestMoves(t *testing.T) {
	for _, tt := range []struct {
		text             string
		started, stopped []string
	}{
		{"systemctl start nginx", []string{"nginx"}, nil},
		{"/usr/bin/systemctl --no-block restart nginx.service php-fpm", []string{"nginx", "php-fpm"}, nil},
		{"case $1 in master) systemctl start haproxy ;; *) systemctl stop haproxy ;; esac", []string{"haproxy"}, []string{"haproxy"}},
		{"systemctl start nginx 2>/dev/null; systemctl stop apache2 &>/dev/null || true", []string{"nginx"}, []string{"apache2"}},
		{"service mysqld stop", nil, []string{"mysqld"}},
		{"sudo /etc/init.d/nginx start >/dev/null", []string{"nginx"}, nil},
		{"/etc/rc.d/init.d/nginx stop", nil, []string{"nginx"}},
		{"systemctl start --no-block --job-mode=fail wg-quick@wg0", []string{"wg-quick@wg0"}, nil},
		{`systemctl stop 'srv-my\x2ddata.mount' srv-a\\x2db.mount`, nil, []string{`srv-my\x2ddata.mount`, `srv-a\x2db.mount`}},
		{"systemctl is-active nginx || exit 1", nil, nil},
		{"sudo docker start web db >/dev/null; docker stop -t 5 cache || true", []string{"web", "db"}, []string{"cache"}},
		{"/usr/bin/docker compose -f /srv/app/compose.yml up -d web", []string{"web"}, nil},
		{"docker-compose -f /srv/app/compose.yml down", nil, []string{""}},
		{"[ $1 = MASTER ] && supervisorctl start app:web || supervisorctl stop app:web", []string{"app:web"}, []string{"app:web"}},
		{"docker ps | grep -q web", nil, nil},
		{"echo start nginx", nil, nil},
	} {
		var started, stopped []string
		for _, m := range moves(tt.text) {
			if m.stops {
				stopped = append(stopped, m.names...)
			} else {
				started = append(started, m.names...)
			}
		}
		if !slices.Equal(started, tt.started) || !slices.Equal(stopped, tt.stopped) {
			t.Errorf("%q starts %q and stops %q, want %q and %q", tt.text, started, stopped, tt.started, tt.stopped)
		}
	}
}

// TestChecks: a check of the service is recognised by a name of the service, or by a network access to this host, and other
// checks are not.
func TestChecks(t *testing.T) {
	here := func(host string) bool { return host == "localhost" || host == "::1" || host == "10.0.0.100" }
	for _, tt := range []struct {
		service, text string
		want          bool
	}{
		{"nginx", "killall -0 nginx", true},
		{"nginx", "pidof /usr/sbin/nginx", true},
		{"nginx", "ps -C nginx --no-header | wc -l", true},
		{"nginx", "pidof nginx-exporter", false},
		{"nginx", "test -e /run/ok", false},
		{"nginx", "ping -c1 10.0.0.1", false},
		{"nginx", "curl -f http://localhost/", true},
		{"nginx", "curl -f https://u:x@[::1]:8443/", true},
		{"nginx", "curl -m1 10.0.0.100:80", true},
		{"nginx", "curl -f http://$VIP/", true},
		{"nginx", "ss -ltn | grep -q :80", true},
		{"nginx", "nc -z -w 2 localhost 80", true},
		{"nginx", "curl -f http://10.0.0.1/", false},
		{"nginx", "curl -f https://www.example.com/", false},
		{"nginx", "nc -zw1 gateway 443", false},
		{"nginx", "</dev/tcp/10.0.0.1/53", false},
		{"nginx", "curl -f http://10.0.0.1/\npidof nginx", true},
		{"mysql", "pgrep -x mysqld", true},
		{"mariadb", "mysqladmin ping", true},
		{"postgresql@15-main", "pg_isready -q", true},
		{"postgresql-15", "pidof postgres", true},
		{"postgresql@15-main", "systemctl is-active postgresql@15-main.service", true},
		{"postgresql@15-main", "systemctl is-active postgresql@15-other", false},
		{"openvpn@office", "pidof openvpn", true},
		{"wg-quick@wg0", "wg show wg0", true},
		{"wg-quick@wg0", "wg show wg1", false},
		{"apache2", "mysqladmin ping", false},
	} {
		if got := checks(tt.text, tt.service, here); got != tt.want {
			t.Errorf("%q checks %s: %v", tt.text, tt.service, got)
		}
	}
}
