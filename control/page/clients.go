package page

import "github.com/solovip/solovip/health"

// clients says what a verdict means for clients.
func clients(v health.Verdict) string {
	switch v {
	case health.Down:
		return "Some or all clients are NOT being served, as far as this host can tell."
	case health.TwoHolders:
		return "Clients may reach the wrong host, because two hosts are using a VIP."
	case health.Degraded, health.Unsafe:
		return "This host knows of no outage for clients."
	case health.OK:
	}
	return ""
}
