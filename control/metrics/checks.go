package metrics

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// checks writes the results of health URLs. What was not checked is neither up nor down, so it has no sample.
func (s scrape) checks(claims []status.Claim) {
	const values = ": 1, or 0 after health_fall failures in a row. Absent while the check is not being run."
	own := s.gauge("solovip_check_up", "Whether the health URL of a check-only guard answers on this node"+values, "claim", "guard")
	vip := s.gauge("solovip_vip_up", "Whether the VIP answers the test requests of a backup "+
		"(try_vip)"+values, "claim", "guard", "target", "from")
	for _, claim := range claims {
		written := map[status.Check]bool{} // try_vip may name a VIP twice, and Prometheus refuses two samples with the same labels
		for _, c := range claim.Checks {
			up := c.Result == arbiter.Answers || c.Result == arbiter.Unsteady
			checked := up || c.Result == arbiter.Fails
			labels := status.Check{Guard: c.Guard, Target: c.Target, From: c.From}
			// The holder's pass must not hide a backup's failure from a query for the best sample.
			holdersPass := c.VIP && up && c.From == claim.Holder
			if !checked || written[labels] || holdersPass {
				continue
			}
			written[labels] = true
			if c.VIP {
				vip(one(up), claim.Name, c.Guard, c.Target, c.From)
			} else {
				own(one(up), claim.Name, c.Guard)
			}
		}
	}
}
