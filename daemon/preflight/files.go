package preflight

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control/remote"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/report/fifo"
	"github.com/solovip/solovip/daemon/report/mail"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/s3store"
)

// This file checks the files that a configuration names: keys, certificates, passwords, notify FIFOs and the watchdog device.

// checkFiles tests the files that the cluster, witness, bucket and API blocks name. For the watchdog it only checks that the device exists,
// because opening the device would start the watchdog's timer. usage is what the certificate is needed for.
func checkFiles(cfg *config.Config, usage x509.ExtKeyUsage) []config.Finding {
	var found []config.Finding
	if c := cfg.Cluster; c != nil && !c.Insecure {
		if _, err := mesh.LoadKeys(c.KeyFile); err != nil {
			found = append(found, checked(c.Pos, err, ""))
		}
	}
	if w := cfg.Witness; w != nil && cfg.Cluster != nil {
		if err := checkCertificate(w, cfg.Cluster.Name, usage); err != nil {
			found = append(found, checked(w.Pos, err, "these files must exist on this host: deploy/README.md explains how to create them"))
		}
		found = append(found, checkSecret(w.Pos, "cert_key_file", w.CertKeyFile)...)
	}
	if b := cfg.Bucket; b != nil {
		found = append(found, checkBucket(b)...)
	}
	if a := cfg.API; a != nil {
		if err := remote.Check(a); err != nil {
			found = append(found, doubted(a.Pos, err, "until this error is fixed, the API is not served over TCP"))
		} else if err := member.Expires(a.CertFile, "", "clients will refuse to connect to the API",
			time.Now()); err != nil && (cfg.Witness == nil || a.CertFile != cfg.Witness.CertFile) {
			found = append(found, doubted(a.Pos, err, ""))
		}
		for keyword, path := range map[string]string{"cert_key_file": a.CertKeyFile, "read_token_file": a.ReadTokenFile, "write_token_file": a.WriteTokenFile} {
			if w := cfg.Witness; w == nil || path != w.CertKeyFile {
				found = append(found, checkSecret(a.Pos, keyword, path)...)
			}
		}
	}
	if dog := cfg.Fencing.Watchdog; dog.Mode != config.WatchdogOff && cfg.Cluster != nil {
		info, err := os.Stat(dog.Device)
		if err == nil && info.Mode()&fs.ModeCharDevice == 0 {
			err = fmt.Errorf("%s is not a device", dog.Device)
		}
		if err != nil {
			f := checked(cfg.Fencing.Pos, fmt.Errorf("cannot use the watchdog: %w", err),
				"load the kernel module for this machine's watchdog, or softdog")
			if f.Severity = config.Warning; dog.Mode == config.WatchdogRequired {
				f.Severity = config.Error
				f.Text += ": the watchdog is required, so this node would never hold a VIP"
			}
			found = append(found, f)
		}
	}
	return found
}

// checkBucket tests the files of the bucket block. A pair of nodes can use a bucket in an object store as its tie-breaker. Missing access
// keys are only a warning, because a node starts without them, and the pair then merely lacks that tie-breaker.
func checkBucket(b *config.Bucket) []config.Finding {
	store, err := s3store.Open(b, &net.Dialer{})
	if err != nil {
		return []config.Finding{checked(b.Pos, err, "")}
	}
	if wrong, is := errors.AsType[bucket.Trouble](store.CheckKeys()); is {
		return []config.Finding{doubted(b.Pos, fmt.Errorf("the bucket cannot act as the tie-breaker, because %w",
			wrong), wrong.Next)}
	}
	return checkSecret(b.Pos, "credentials_file", b.CredentialsFile)
}

// checkSecret warns if every user of this host may read or write a file with a secret. Access for the file's group may be intended.
func checkSecret(at config.Pos, keyword, path string) []config.Finding {
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm()&0o006 == 0 {
		return nil // a missing file is reported by the check that opens it
	}
	return []config.Finding{doubted(at, fmt.Errorf("%s %s has mode %04o, so every user of this host can read or change this secret",
		keyword, path, info.Mode().Perm()), "chmod o= "+path)}
}

// checkOutlets warns of notify FIFOs that cannot be written, and of unusable or unprotected files for sending mail.
func checkOutlets(global config.Global) []config.Finding {
	var found []config.Finding
	if m := global.Mail; m.Relay != "" {
		if err := mail.CheckFiles(m); err != nil {
			found = append(found, doubted(m.Pos, fmt.Errorf("no mail will be sent: %w", err), ""))
		}
		found = append(found, checkSecret(m.Pos, "password_file", m.PasswordFile)...)
	}
	for _, f := range []config.FIFO{global.FIFOs.All, global.FIFOs.VRRP, global.FIFOs.LVS} {
		if f.Path == "" {
			continue
		}
		if err := fifo.Check(f.Path); err != nil && !errors.Is(err, fs.ErrPermission) {
			found = append(found, doubted(f.Pos, fmt.Errorf("no events are written to the notify FIFO %s: %w", f.Path, err),
				"solovip creates the FIFO itself, but its directory must exist"))
		}
	}
	return found
}

// checkCertificate creates the witness client, and checks whether the other side would accept the certificate.
func checkCertificate(w *config.Witness, cluster string, usage x509.ExtKeyUsage) error {
	client, err := etcd.New(etcd.Config{
		Endpoints: w.Endpoints, CAFile: w.CAFile, CertFile: w.CertFile, KeyFile: w.CertKeyFile,
		Cluster: cluster, Timeout: time.Second, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	client.Close()
	if w.CertFile == "" || w.CAFile == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(w.CertFile, w.CertKeyFile)
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(w.CAFile)
	if err != nil {
		return err
	}
	o := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	o.Roots.AppendCertsFromPEM(ca)
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			o.Intermediates.AddCert(c)
		}
	}
	_, err = pair.Leaf.Verify(o)
	if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
		return fmt.Errorf("cert_file %s is not signed by any CA in ca_file %s, "+
			"so the witness and this host would refuse each other", w.CertFile, w.CAFile)
	}
	if err != nil {
		return fmt.Errorf("cert_file %s is not valid (%w), so the witness and this host would refuse each other", w.CertFile, err)
	}
	return nil
}

// checkCommonName warns if the certificate is for a different name than this node's. The witness would then deny access to the node's
// records.
func checkCommonName(cfg *config.Config, host []netip.Addr) []config.Finding {
	if cfg.Cluster == nil || cfg.Witness == nil || cfg.Witness.CertFile == "" {
		return nil
	}
	w := cfg.Witness
	self, _, ok := cfg.Cluster.Host(host)
	pair, err := tls.LoadX509KeyPair(w.CertFile, w.CertKeyFile)
	if !ok || err != nil {
		return nil
	}
	names := witness.CommonNames(self.Name, cfg.Cluster.Name)
	if slices.Contains(names, pair.Leaf.Subject.CommonName) || witness.HasDomain(pair.Leaf.Subject.CommonName, self.Name) {
		return nil
	}
	// This is only a warning, because an etcd without authentication accepts the certificate.
	return []config.Finding{doubted(w.Pos, fmt.Errorf("cert_file %s is for CN=%s, but this node is named %s. "+
		"The witness will reject the certificate, unless the cluster was set up by an old release of solovip that used version 1 "+
		"of the data format",
		w.CertFile, pair.Leaf.Subject.CommonName, self.Name),
		fmt.Sprintf("create a certificate with CN=%s or CN=%s: deploy/README.md explains how", names[0], names[1]))}
}
