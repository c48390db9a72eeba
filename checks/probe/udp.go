package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/solovip/solovip/config/virtual"
)

// udpPayload is sent if no payload is configured. It is the same as keepalived's, because servers may recognise it.
const udpPayload = "keepalived check - keepalived ch"

// udpProber implements UDP_CHECK: a datagram must not cause an ICMP error and, if required, must be answered.
type udpProber struct {
	c     virtual.Checker
	check virtual.UDPCheck
}

// Probe without require_reply succeeds if nothing has arrived when ctx ends. It has to wait that long,
// because the kernel takes three seconds to notice that no host has the address.
func (p udpProber) Probe(ctx context.Context) Outcome {
	return converse(ctx, p.c, "udp", "udp", func(conn net.Conn) error { return udpTalk(conn, p.check) })
}

func udpTalk(conn net.Conn, check virtual.UDPCheck) error {
	payload := check.Payload
	if len(payload) == 0 {
		payload = []byte(udpPayload)
	}
	if _, err := conn.Write(payload); err != nil {
		return readable(err)
	}
	if !check.RequireReply {
		_, err := conn.Read(make([]byte, 1))
		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		}
		return readable(err)
	}
	reply := make([]byte, check.MaxReply+1) // one byte more, to detect a reply that is too long
	n, err := conn.Read(reply)
	if err != nil {
		return readable(err)
	}
	return udpReply(check, reply[:n])
}

// udpReply returns an error if a reply does not match the configuration.
func udpReply(check virtual.UDPCheck, reply []byte) error {
	switch n := len(reply); {
	case n > check.MaxReply:
		return fmt.Errorf("the reply is longer than the maximum of %d bytes", check.MaxReply)
	case n < check.MinReply:
		return fmt.Errorf("the reply is %d bytes long, but must be at least %d", n, check.MinReply)
	}
	for i := range min(len(reply), len(check.Reply)) {
		if (reply[i]^check.Reply[i])&check.Mask[i] != 0 {
			return fmt.Errorf("the reply has %02x instead of %02x in byte %d", reply[i], check.Reply[i], i+1)
		}
	}
	return nil
}
