package sim

import "github.com/solovip/solovip/status"

// DigestWitness adds the status of the witness to the digest.
func (w *World) DigestWitness() {
	judgement, failover := w.WitnessStatus()
	w.Digest.status(w.Now, status.Snapshot{Judgement: judgement, Failover: failover})
}
