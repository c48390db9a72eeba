package stories_test

import "strings"

// stopStandbyWhileStarting stops the standby's unit before systemd counts it as started, as solovip does when it aborts a start.
// systemd then signals all processes instead of running ExecStop=. A smart shutdown would sometimes never end, so it has to be a fast one.
func (s *replicatedSite) stopStandbyWhileStarting() {
	s.t.Helper()
	standby := s.standby()
	dropIn := "/etc/systemd/system/" + serverUnit + ".service.d/slow.conf"
	s.sh(standby, `solovip guard pause db --for 10m
systemctl stop `+serverUnit+`
printf '[Service]\nExecStartPost=/usr/bin/sleep infinity\n' >`+dropIn+`
systemctl daemon-reload
systemctl start --no-block `+serverUnit)
	s.await("the server runs, and its unit is still starting", func() bool {
		return s.sh(standby, "systemctl show --value -p SubState "+serverUnit) == "start-post"
	})

	log := "/var/log/postgresql/postgresql-" + serverCluster + ".log"
	before := len(s.written(standby, log))
	s.sh(standby, "timeout 60 systemctl stop "+serverUnit)
	if logged := s.written(standby, log)[before:]; !strings.Contains(logged, "received fast shutdown request") {
		s.t.Errorf("the stop did not ask for a fast shutdown:\n%s", logged)
	}
	s.sh(standby, "rm "+dropIn+"; systemctl daemon-reload; solovip guard resume db")
}
