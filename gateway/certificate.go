package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"meridian/internal/certfile"
)

// certificates selects certificates for TLS listeners. It holds the configured
// certificate files and reloads them when they change. For other names it falls back to
// the certificates issued for the service.
type certificates struct {
	files  []Certificate
	issued func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	log    *slog.Logger
	loaded atomic.Pointer[[]*keyPair]
}

// keyPair is the certificate that was last loaded from a pair of files.
type keyPair struct {
	certfile.Pair
	lastError string // error of the latest reload
}

// errNoCertificate fails TLS handshakes while no certificate has been loaded.
var errNoCertificate = errors.New("no TLS certificate is available")

// noneIssued is the default for Options.Issued.
func noneIssued(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errNoCertificate }

// loadCertificates reads all certificate files. With Options.RetryCertificates, an
// unreadable pair is left empty until a reload succeeds.
func loadCertificates(o *Options) (*certificates, error) {
	c := &certificates{files: o.Certificates, issued: o.Issued, log: o.Logger}
	var all []*keyPair
	var errs []error
	for _, f := range c.files {
		p, err := readPair(f)
		if err != nil && o.RetryCertificates {
			c.log.Error("certificate unreadable, retrying", "cert_file", f.CertFile, "error", err)
			p, err = &keyPair{lastError: err.Error()}, nil
		}
		all = append(all, p)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	c.loaded.Store(&all)
	return c, nil
}

// CertificateState describes one configured pair of certificate and key files.
type CertificateState struct {
	File                string // path of the certificate file
	Names               string // DNS names in the certificate, separated by spaces
	NotBefore, NotAfter time.Time
	Error               string // why the latest reload failed; the previous certificate stays in use
	Missing             bool   // the files have never been loaded, so handshakes that need them fail
}

// Certificates returns the state of each configured certificate.
func (g *Gateway) Certificates() []CertificateState {
	var out []CertificateState
	for i, p := range *g.certs.loaded.Load() {
		if p.Cert.Leaf == nil {
			out = append(out, CertificateState{File: g.certs.files[i].CertFile, Error: p.lastError, Missing: true})
			continue
		}
		out = append(out, CertificateState{
			File: g.certs.files[i].CertFile, Names: strings.Join(p.Cert.Leaf.DNSNames, " "), NotBefore: p.Cert.Leaf.NotBefore, NotAfter: p.Cert.Leaf.NotAfter, Error: p.lastError,
		})
	}
	return out
}

// CertificateFor returns the certificate that covers a host, or nil if there is none.
func (g *Gateway) CertificateFor(host string) *x509.Certificate {
	if cert := g.certs.forHost(*g.certs.loaded.Load(), host); cert != nil {
		return cert.Leaf
	}
	return nil
}

func readPair(f Certificate) (*keyPair, error) {
	pair, err := certfile.Read(f.CertFile, f.KeyFile)
	if err != nil {
		return nil, err
	}
	return &keyPair{Pair: pair}, nil
}

// watch reloads the files at the given interval until done is closed.
func (c *certificates) watch(every time.Duration, done <-chan struct{}) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			old := *c.loaded.Load()
			all := make([]*keyPair, len(old))
			for i, f := range c.files {
				all[i] = c.reload(f, old[i])
			}
			c.loaded.Store(&all)
		case <-done:
			return
		}
	}
}

// reload reads a pair of files again. If that fails, for example while the files are
// being replaced, it keeps the previous certificate.
func (c *certificates) reload(f Certificate, old *keyPair) *keyPair {
	p, err := readPair(f)
	if err != nil {
		previous := *old
		previous.lastError = err.Error()
		if previous.lastError != old.lastError {
			c.log.Error("certificate unreadable, keeping previous", "cert_file", f.CertFile, "error", err)
		}
		return &previous
	}
	if p.Equal(&old.Pair) {
		return p
	}
	c.log.Info("certificate replaced", "cert_file", f.CertFile, "not_after", p.Cert.Leaf.NotAfter)
	return p
}

// GetCertificate implements tls.Config.GetCertificate. It prefers the first certificate
// file that matches the requested name, then a certificate issued for that name, and
// finally the first certificate file.
func (g *Gateway) GetCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return g.certs.choose(hello)
}

func (c *certificates) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	var first *tls.Certificate
	for _, p := range *c.loaded.Load() {
		switch {
		case p.Cert.Leaf == nil:
			continue
		case hello.SupportsCertificate(&p.Cert) == nil:
			return &p.Cert, nil
		case first == nil:
			first = &p.Cert
		}
	}
	cert, err := c.issued(hello)
	if err != nil && first != nil {
		return first, nil
	}
	return cert, err
}

// checkMisdirected refuses a request whose host has a different certificate than the
// one that the connection was opened with. An HTTP/2 client then retries it on a new
// connection (RFC 9110 §7.4).
func (x *exchange) checkMisdirected() bool {
	state := x.r.TLS
	if state == nil || state.ServerName == "" || x.arrival.Host == state.ServerName {
		return false
	}
	c, files := x.g.certs, *x.g.certs.loaded.Load()
	wanted := c.forHost(files, x.arrival.Host)
	if wanted == nil {
		return false
	}
	used := c.forHost(files, strings.ToLower(state.ServerName))
	if used == nil && len(files) > 0 {
		used = &files[0].Cert
	}
	return wanted != used && x.refuse(ReasonMisdirected)
}

// forHost returns the first certificate in files that is valid for name, or else the
// certificate issued for it, or else nil.
func (c *certificates) forHost(files []*keyPair, name string) *tls.Certificate {
	for _, p := range files {
		if p.Cert.Leaf != nil && p.Cert.Leaf.VerifyHostname(name) == nil {
			return &p.Cert
		}
	}
	if cert, err := c.issued(&tls.ClientHelloInfo{ServerName: name}); err == nil {
		return cert
	}
	return nil
}
