package traffic

import "net/netip"

// Flow is what the clients have received between two samples.
type Flow uint8

// The kinds of flow, the weakest first.
const (
	None    Flow = iota
	Answers      // a client has sent something and received something, which may be an error page
	Stream       // a client has received data without sending any, as in a download
)

// cookie is the number by which the kernel identifies a socket.
type cookie uint64

// counters are the bytes that have passed a connection.
type counters struct {
	delivered uint64 // sent, and acknowledged by the client
	received  uint64
}

// Meter compares each sample with the previous one. The zero Meter has no sample yet. It is not safe for concurrent use.
type Meter struct {
	last       map[cookie]counters
	beforeLast map[cookie]counters
}

// Sample reads the connections of these local addresses, and returns what has flowed on them since the previous call.
func (m *Meter) Sample(addresses []netip.Addr) (Flow, error) {
	now, err := readConnections(addresses)
	if err != nil {
		return None, err
	}
	return m.compare(now), nil
}

// compare counts only the connections that were in both earlier samples. A proxy completes the TLS handshakes of new clients even if
// its application hangs, and that must not count as service.
func (m *Meter) compare(now map[cookie]counters) Flow {
	flow := None
	for id, is := range now {
		was := m.last[id]
		_, old := m.beforeLast[id]
		_, known := m.last[id]
		switch {
		case !old || !known || is.delivered == was.delivered:
		case is.received == was.received:
			flow = Stream
		default:
			flow = max(flow, Answers)
		}
	}
	m.beforeLast = m.last
	m.last = now
	return flow
}
