package config

import (
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
)

// Command is the former name of [reading.Command].
//
// Deprecated: Use [reading.Command].
type Command = reading.Command

// TrackFile is the former name of [reading.TrackFile].
//
// Deprecated: Use [reading.TrackFile].
type TrackFile = reading.TrackFile

// LVS is the former name of [virtual.Global].
//
// Deprecated: Use [virtual.Global].
type LVS = virtual.Global

// LVSTimeouts is the former name of [virtual.Timeouts].
//
// Deprecated: Use [virtual.Timeouts].
type LVSTimeouts = virtual.Timeouts

// BFDCheck is the former name of [virtual.BFDCheck].
//
// Deprecated: Use [virtual.BFDCheck].
type BFDCheck = virtual.BFDCheck

// Check is the former name of [virtual.Check].
//
// Deprecated: Use [virtual.Check].
type Check = virtual.Check

// Checker is the former name of [virtual.Checker].
//
// Deprecated: Use [virtual.Checker].
type Checker = virtual.Checker

// Checksum is the former name of [virtual.Checksum].
//
// Deprecated: Use [virtual.Checksum].
type Checksum = virtual.Checksum

// DNSCheck is the former name of [virtual.DNSCheck].
//
// Deprecated: Use [virtual.DNSCheck].
type DNSCheck = virtual.DNSCheck

// FileCheck is the former name of [virtual.FileCheck].
//
// Deprecated: Use [virtual.FileCheck].
type FileCheck = virtual.FileCheck

// FlushOnStop is the former name of [virtual.FlushOnStop].
//
// Deprecated: Use [virtual.FlushOnStop].
type FlushOnStop = virtual.FlushOnStop

// Forwarding is the former name of [virtual.Forwarding].
//
// Deprecated: Use [virtual.Forwarding].
type Forwarding = virtual.Forwarding

// HTTPCheck is the former name of [virtual.HTTPCheck].
//
// Deprecated: Use [virtual.HTTPCheck].
type HTTPCheck = virtual.HTTPCheck

// HTTPVersion is the former name of [virtual.HTTPVersion].
//
// Deprecated: Use [virtual.HTTPVersion].
type HTTPVersion = virtual.HTTPVersion

// Method is the former name of [virtual.Method].
//
// Deprecated: Use [virtual.Method].
type Method = virtual.Method

// MiscCheck is the former name of [virtual.MiscCheck].
//
// Deprecated: Use [virtual.MiscCheck].
type MiscCheck = virtual.MiscCheck

// PingCheck is the former name of [virtual.PingCheck].
//
// Deprecated: Use [virtual.PingCheck].
type PingCheck = virtual.PingCheck

// Protocol is the former name of [virtual.Protocol].
//
// Deprecated: Use [virtual.Protocol].
type Protocol = virtual.Protocol

// RealServer is the former name of [virtual.RealServer].
//
// Deprecated: Use [virtual.RealServer].
type RealServer = virtual.RealServer

// Regex is the former name of [virtual.Regex].
//
// Deprecated: Use [virtual.Regex].
type Regex = virtual.Regex

// SMTPCheck is the former name of [virtual.SMTPCheck].
//
// Deprecated: Use [virtual.SMTPCheck].
type SMTPCheck = virtual.SMTPCheck

// SSL is the former name of [virtual.SSL].
//
// Deprecated: Use [virtual.SSL].
type SSL = virtual.SSL

// SchedFlags is the former name of [virtual.SchedFlags].
//
// Deprecated: Use [virtual.SchedFlags].
type SchedFlags = virtual.SchedFlags

// ServiceAddr is the former name of [virtual.ServiceAddr].
//
// Deprecated: Use [virtual.ServiceAddr].
type ServiceAddr = virtual.ServiceAddr

// SorryServer is the former name of [virtual.SorryServer].
//
// Deprecated: Use [virtual.SorryServer].
type SorryServer = virtual.SorryServer

// StatusRange is the former name of [virtual.StatusRange].
//
// Deprecated: Use [virtual.StatusRange].
type StatusRange = virtual.StatusRange

// SyncDaemon is the former name of [virtual.SyncDaemon].
//
// Deprecated: Use [virtual.SyncDaemon].
type SyncDaemon = virtual.SyncDaemon

// TCPCheck is the former name of [virtual.TCPCheck].
//
// Deprecated: Use [virtual.TCPCheck].
type TCPCheck = virtual.TCPCheck

// TLS is the former name of [virtual.TLS].
//
// Deprecated: Use [virtual.TLS].
type TLS = virtual.TLS

// Tunnel is the former name of [virtual.Tunnel].
//
// Deprecated: Use [virtual.Tunnel].
type Tunnel = virtual.Tunnel

// UDPCheck is the former name of [virtual.UDPCheck].
//
// Deprecated: Use [virtual.UDPCheck].
type UDPCheck = virtual.UDPCheck

// URL is the former name of [virtual.URL].
//
// Deprecated: Use [virtual.URL].
type URL = virtual.URL

// The constants of virtual servers.
//
// Deprecated: Use those of the same names in package virtual.
const (
	FlushOwn      = virtual.FlushOwn
	FlushServices = virtual.FlushServices
	FlushAll      = virtual.FlushAll

	TCP  = virtual.TCP
	UDP  = virtual.UDP
	SCTP = virtual.SCTP

	SchedFlag1 = virtual.SchedFlag1
	SchedFlag2 = virtual.SchedFlag2
	SchedFlag3 = virtual.SchedFlag3

	NAT = virtual.NAT
	DR  = virtual.DR
	TUN = virtual.TUN

	IPIP = virtual.IPIP
	GUE  = virtual.GUE
	GRE  = virtual.GRE

	NoChecksum     = virtual.NoChecksum
	WithChecksum   = virtual.WithChecksum
	RemoteChecksum = virtual.RemoteChecksum

	HTTP10      = virtual.HTTP10
	HTTP10Close = virtual.HTTP10Close
	HTTP11      = virtual.HTTP11
	HTTP2       = virtual.HTTP2
)
