package gateway

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"meridian/internal/text/textfile"
)

// maxPEM bounds a certificate or key file.
const maxPEM = 1 << 20

// certificates has the certificate files of TLS listeners, which are read again
// when they change, and finds those of the service for all other names.
type certificates struct {
	files  []Certificate
	issued func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	log    *slog.Logger
	loaded atomic.Pointer[[]*pair]
}

// pair is a certificate and the content of its files.
type pair struct {
	cert      tls.Certificate
	chain     []byte
	key       []byte
	lastError string // of the last attempt to read the files again
}

// errNoCertificate ends handshakes as long as no pair could be read.
var errNoCertificate = errors.New("no certificate can be read")

// noneIssued is the default of Options.Issued.
func noneIssued(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errNoCertificate }

// loadCertificates reads all pairs. If the gateway is patient, a pair that cannot
// be read stays empty until it can.
func loadCertificates(o *Options) (*certificates, error) {
	c := &certificates{files: o.Certificates, issued: o.Issued, log: o.Logger}
	var all []*pair
	var errs []error
	for _, f := range c.files {
		p, err := readPair(f)
		if err != nil && o.RetryCertificates {
			c.log.Error("certificate unreadable, retrying", "cert_file", f.CertFile, "error", err)
			p, err = &pair{lastError: err.Error()}, nil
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

// CertificateState is the state of a TLS listener's certificate files.
type CertificateState struct {
	File                string // of the certificate
	Names               string // it is for, separated by spaces
	NotBefore, NotAfter time.Time
	Error               string // why the files cannot be read now: the previous pair stays in use
	Missing             bool   // there is no certificate: handshakes that need it fail
}

// Certificates lists the state of the certificates of all TLS listeners.
func (g *Gateway) Certificates() []CertificateState {
	var out []CertificateState
	for i, p := range *g.certs.loaded.Load() {
		if p.cert.Leaf == nil {
			out = append(out, CertificateState{File: g.certs.files[i].CertFile, Error: p.lastError, Missing: true})
			continue
		}
		out = append(out, CertificateState{
			File: g.certs.files[i].CertFile, Names: strings.Join(p.cert.Leaf.DNSNames, " "), NotBefore: p.cert.Leaf.NotBefore, NotAfter: p.cert.Leaf.NotAfter, Error: p.lastError,
		})
	}
	return out
}

func readPair(f Certificate) (*pair, error) {
	chain, err := textfile.Read(f.CertFile, maxPEM)
	if err != nil {
		return nil, fmt.Errorf("reading certificate file: %w", err)
	}
	key, err := textfile.Read(f.KeyFile, maxPEM)
	if err != nil {
		return nil, fmt.Errorf("reading key file: %w", err)
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, fmt.Errorf("reading certificate %s with key %s: %w", f.CertFile, f.KeyFile, err)
	}
	return &pair{cert: cert, chain: chain, key: key}, nil
}

// watch checks the files at every tick, until done.
func (c *certificates) watch(every time.Duration, done <-chan struct{}) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			old := *c.loaded.Load()
			all := make([]*pair, len(old))
			for i, f := range c.files {
				all[i] = c.renew(f, old[i])
			}
			c.loaded.Store(&all)
		case <-done:
			return
		}
	}
}

// renew reads a pair again. If it cannot be read, for example while its files
// are being replaced, the previous one stays.
func (c *certificates) renew(f Certificate, old *pair) *pair {
	p, err := readPair(f)
	if err != nil {
		kept := *old
		kept.lastError = err.Error()
		if kept.lastError != old.lastError {
			c.log.Error("certificate unreadable, keeping previous", "cert_file", f.CertFile, "error", err)
		}
		return &kept
	}
	if bytes.Equal(p.chain, old.chain) && bytes.Equal(p.key, old.key) {
		return p
	}
	c.log.Info("certificate replaced", "cert_file", f.CertFile, "not_after", p.cert.Leaf.NotAfter)
	return p
}

// GetCertificate implements tls.Config.GetCertificate: the first file for the
// requested name, else the service's certificate for it, else the first file.
func (g *Gateway) GetCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return g.certs.choose(hello)
}

func (c *certificates) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	var first *tls.Certificate
	for _, p := range *c.loaded.Load() {
		switch {
		case p.cert.Leaf == nil:
			continue
		case hello.SupportsCertificate(&p.cert) == nil:
			return &p.cert, nil
		case first == nil:
			first = &p.cert
		}
	}
	cert, err := c.issued(hello)
	if err != nil && first != nil {
		return first, nil
	}
	return cert, err
}

// misdirected refuses a request on a connection for another name, if there is a
// certificate for its own: an HTTP/2 client then repeats it over a connection
// of its own (RFC 9110 §7.4).
func (x *exchange) misdirected() bool {
	state := x.r.TLS
	if state == nil || state.ServerName == "" || x.arrival.Host == state.ServerName {
		return false
	}
	c, files := x.g.certs, *x.g.certs.loaded.Load()
	its := c.of(files, x.arrival.Host)
	if its == nil {
		return false
	}
	used := c.of(files, strings.ToLower(state.ServerName))
	if used == nil && len(files) > 0 {
		used = &files[0].cert
	}
	return its != used && x.refuse(ReasonMisdirected)
}

// of returns the certificate for a name: that of the first file that has it, else
// the service's; nil if there is none.
func (c *certificates) of(files []*pair, name string) *tls.Certificate {
	for _, p := range files {
		if p.cert.Leaf != nil && p.cert.Leaf.VerifyHostname(name) == nil {
			return &p.cert
		}
	}
	if cert, err := c.issued(&tls.ClientHelloInfo{ServerName: name}); err == nil {
		return cert
	}
	return nil
}
