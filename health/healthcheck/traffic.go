package healthcheck

// This file finds out from the byte counters of TCP connections whether data flows to the clients of a VIP. Package host/traffic reads
// those counters from the kernel.

// ConnectionID identifies a TCP connection for as long as the connection exists.
type ConnectionID uint64

// ByteCounts are the bytes that have passed one connection.
type ByteCounts struct {
	Delivered uint64 // sent, and acknowledged by the client
	Received  uint64
}

// Connections is a sample of the established TCP connections at the VIPs.
type Connections map[ConnectionID]ByteCounts

// flow counts the connections on which clients have received something between two samples.
type flow struct {
	answers   int // what the client has received may be an error page
	downloads int // the client has received data at least twice since it last sent any
}

// history is what the earlier samples have shown of one connection.
type history struct {
	ByteCounts
	samples    int // in how many samples the connection has been
	deliveries int // in how many of them the client has received data, since the last one in which it had sent some
}

// trafficMeter compares each sample with the previous one. The zero trafficMeter has no sample yet.
type trafficMeter struct{ connections map[ConnectionID]history }

// measure returns what has flowed since the previous sample.
func (m *trafficMeter) measure(sample Connections) flow {
	var found flow
	next := make(map[ConnectionID]history, len(sample))
	for id, counts := range sample {
		was := m.connections[id]
		is := history{ByteCounts: counts, samples: was.samples + 1, deliveries: was.deliveries}
		delivered := is.Delivered != was.Delivered
		switch {
		case was.samples == 0 || is.Received != was.Received:
			is.deliveries = 0
		case delivered:
			is.deliveries++
		}
		next[id] = is
		switch {
		// A proxy completes the TLS handshakes of new clients even if its application hangs, and that must not count as service.
		case !delivered || was.samples < 2:
		// One delivery is not enough for a download. An error page that a proxy sends after its timeout also arrives without a new request.
		case is.deliveries >= 2:
			found.downloads++
		default:
			found.answers++
		}
	}
	m.connections = next
	return found
}
