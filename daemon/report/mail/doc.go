// Package mail sends mail alerts through a relay, like keepalived's smtp_server.
//
// Senders never wait: alerts are kept in memory and on disk until the relay has accepted them, even across
// restarts. While the relay accepts none, the log has one line with the reason. When too many are waiting, the
// oldest are dropped, and that is logged.
//
//	box := mail.Open("/var/lib/solovip/mail-vrrp.json", log)
//	box.Use(cfg.Mail)
//	box.Send("VRRP Instance VI_1 - Entering MASTER state", "=> VRRP Instance is now owning VRRP VIPs <=")
//
// Start reading at [Outbox].
package mail
