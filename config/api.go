package config

import (
	"net/netip"
	"strconv"

	"github.com/solovip/solovip/config/syntax"
)

// API says how the API is served on TCP.
type API struct {
	// Listen is the address with its port. Without an address it is this member's own in the cluster block, else every address.
	Listen netip.AddrPort
	// CertFile and CertKeyFile are the server's certificate and key. Default: those of the witness block.
	CertFile, CertKeyFile string
	CAFile                string   // clients with a certificate of this CA may read; empty: certificates are not asked for
	WriteNames            []string // of these clients, those with such a common name may send commands too
	ReadTokenFile         string   // who knows a token in this file may read; empty: nobody
	WriteTokenFile        string   // who knows a token in this file may send commands too; empty: nobody
	Pos                   syntax.Pos
}

const defaultAPIPort = 9651

// readAPI reads the api block.
func (l *loader) readAPI(block *syntax.Node) {
	if !l.once(block, l.cfg.API != nil) {
		return
	}
	a := &API{Listen: netip.AddrPortFrom(netip.Addr{}, defaultAPIPort), Pos: block.Pos()}
	l.cfg.API = a
	var names syntax.Word
	l.fields(block, nil, []string{"write_names"}, func(n *syntax.Node, w syntax.Word) {
		files := map[string]*string{
			"cert_file": &a.CertFile, "cert_key_file": &a.CertKeyFile, "ca_file": &a.CAFile,
			"read_token_file": &a.ReadTokenFile, "write_token_file": &a.WriteTokenFile,
		}
		switch to := files[n.Keyword()]; {
		case to != nil:
			*to = w.Text
			l.absolute(w, n.Keyword())
		case n.Keyword() == "listen":
			a.Listen = l.listenAt(w, "listen", defaultAPIPort)
		case n.Keyword() == "write_names":
			names = w
			for _, name := range n.Args() {
				a.WriteNames = append(a.WriteNames, name.Text)
			}
		}
	})
	if l.AnyBad(block, "cert_file", "cert_key_file", "ca_file", "read_token_file", "write_token_file") {
		return
	}
	if w := l.cfg.Witness; a.CertFile == "" && a.CertKeyFile == "" && w != nil {
		a.CertFile, a.CertKeyFile = w.CertFile, w.CertKeyFile
	}
	if a.CertFile == "" || a.CertKeyFile == "" {
		l.Fail(block.Head(), "set cert_file and cert_key_file to a certificate for this host and its private key",
			"the api block has no certificate, but the API is only served over TLS")
	}
	if a.CAFile == "" && a.ReadTokenFile == "" && a.WriteTokenFile == "" {
		l.Fail(block.Head(), "set ca_file, read_token_file or write_token_file",
			"the api block configures no authentication, so no client could use the API")
	}
	if len(a.WriteNames) > 0 && a.CAFile == "" {
		l.Fail(names, "set ca_file as well", "write_names has no effect without ca_file, because clients are not asked for a certificate")
	}
}

// listenAt reads PORT or ADDRESS:PORT. example is a port for the remedy.
func (l *loader) listenAt(w syntax.Word, what string, example int) netip.AddrPort {
	at, err := netip.ParseAddrPort(w.Text)
	if port, notPort := strconv.ParseUint(w.Text, 10, 16); notPort == nil {
		at, err = netip.AddrPortFrom(netip.Addr{}, uint16(port)), nil
	}
	if err != nil || at.Port() == 0 || at.Addr().IsMulticast() {
		port := strconv.Itoa(example)
		l.Fail(w,
			"use a port, as in "+what+" "+port+", or an address of this host with a port, as in 10.0.0.11:"+port+" or [fd00::11]:"+port,
			"%s %s is neither a port nor ADDRESS:PORT", what, quote(w.Text))
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
