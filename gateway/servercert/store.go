package servercert

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/certfile"
)

// Files names a pair of PEM files.
type Files struct {
	CertFile string // certificate chain, leaf first
	KeyFile  string
}

// Options configures a Store.
type Options struct {
	Files  []Files
	Issued func(*tls.ClientHelloInfo) (*tls.Certificate, error) // may be nil
	Retry  bool                                                 // unreadable files are not an error
	Names  func() []string                                      // the names that are served; may be nil
	Logger *slog.Logger
}

// Store holds the certificates of a gateway.
type Store struct {
	opts   Options
	loaded atomic.Pointer[[]*keyPair]

	replaced atomic.Pointer[Replacement]
	version  atomic.Pointer[string]
}

// Version returns a text that stays the same for as long as every server name keeps its certificate.
func (c *Store) Version() string { return *c.version.Load() }

// Changed gives the store a new Version. It must be called after each change of the results of Options.Issued.
func (c *Store) Changed() { c.version.Store(new(rand.Text())) }

// Replacement describes the change of a certificate file.
type Replacement struct {
	File  string
	At    time.Time
	Hosts []string // some names of the previous certificate
}

// Replaced returns the latest change of a certificate file, or nil.
func (c *Store) Replaced() *Replacement { return c.replaced.Load() }

// keyPair is the certificate that was last loaded from a pair of files.
type keyPair struct {
	certfile.Pair
	lastError string // error of the latest reload
}

// errNoCertificate fails TLS handshakes while no certificate has been loaded.
var errNoCertificate = errors.New("no TLS certificate is available")

// noneIssued is the default for Options.Issued.
func noneIssued(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errNoCertificate }

// Load reads all certificate files. With Options.Retry, an
// unreadable pair is left empty until a reload succeeds.
func Load(o Options) (*Store, error) {
	c := &Store{opts: o}
	if c.opts.Issued == nil {
		c.opts.Issued = noneIssued
	}
	var all []*keyPair
	var errs []error
	for _, f := range c.opts.Files {
		p, err := readPair(f)
		if err != nil && o.Retry {
			c.opts.Logger.Error("certificate unreadable, retrying", "cert_file", f.CertFile, "error", err)
			p, err = &keyPair{lastError: err.Error()}, nil
		}
		all = append(all, p)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	c.loaded.Store(&all)
	c.Changed()
	return c, nil
}

// State describes one configured pair of certificate and key files.
type State struct {
	File                string // path of the certificate file
	Names               string // DNS names in the certificate, separated by spaces
	NotBefore, NotAfter time.Time
	Error               string // why the latest reload failed; the previous certificate stays in use
	Missing             bool   // the files have never been loaded, so handshakes that need them fail
}

// States returns the state of each configured certificate.
func (c *Store) States() []State {
	var out []State
	for i, p := range *c.loaded.Load() {
		s := State{File: c.opts.Files[i].CertFile, Error: p.lastError, Missing: p.Cert.Leaf == nil}
		if leaf := p.Cert.Leaf; leaf != nil {
			s.Names, s.NotBefore, s.NotAfter = strings.Join(leaf.DNSNames, " "), leaf.NotBefore, leaf.NotAfter
		}
		out = append(out, s)
	}
	return out
}

// For returns the certificate that covers a host, or nil if there is none.
func (c *Store) For(host string) *x509.Certificate {
	if cert := c.forHost(*c.loaded.Load(), host); cert != nil {
		return cert.Leaf
	}
	return nil
}

// Has reports whether there is a certificate for a host.
func (c *Store) Has(host string) bool { return c.forHost(*c.loaded.Load(), host) != nil }

func readPair(f Files) (*keyPair, error) {
	pair, err := certfile.Read(f.CertFile, f.KeyFile)
	return &keyPair{Pair: pair}, err
}

// Watch reloads the files at the given interval until done is closed.
func (c *Store) Watch(every time.Duration, done <-chan struct{}) {
	for range backoff.Ticks(done, every) {
		old := *c.loaded.Load()
		all := make([]*keyPair, len(old))
		for i, f := range c.opts.Files {
			all[i] = c.reload(f, old[i])
		}
		c.loaded.Store(&all)
		if !slices.EqualFunc(old, all, func(a, b *keyPair) bool { return a.Equal(&b.Pair) }) {
			c.Changed()
		}
	}
}

// reload reads a pair of files again. If that fails, for example while the files are
// being replaced, it keeps the previous certificate.
func (c *Store) reload(f Files, old *keyPair) *keyPair {
	p, err := readPair(f)
	if was := old.Cert.Leaf; err == nil && was != nil && c.opts.Names != nil && !p.Equal(&old.Pair) {
		after := append(slices.DeleteFunc(slices.Clone(*c.loaded.Load()), func(k *keyPair) bool { return k == old }), p)
		for _, name := range c.opts.Names() {
			if was.VerifyHostname(name) == nil && time.Now().Before(was.NotAfter) && c.forHost(after, name) == nil {
				err = errors.New("the new certificate is not valid for " + name + ", which this gateway serves")
			}
		}
	}
	if err != nil {
		previous := *old
		previous.lastError = err.Error()
		if previous.lastError != old.lastError {
			c.opts.Logger.Error("certificate unreadable, keeping previous", "cert_file", f.CertFile, "error", err)
		}
		return &previous
	}
	if p.Equal(&old.Pair) {
		return p
	}
	if was := old.Cert.Leaf; was != nil {
		const maxHosts = 16
		c.replaced.Store(&Replacement{f.CertFile, time.Now().UTC(), was.DNSNames[:min(len(was.DNSNames), maxHosts)]})
	}
	c.opts.Logger.Info("certificate replaced", "cert_file", f.CertFile, "not_after", p.Cert.Leaf.NotAfter)
	return p
}

// Get implements tls.Config.GetCertificate. It prefers the first certificate file that matches the
// requested name, then a certificate issued for that name, and finally the first certificate file.
func (c *Store) Get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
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
	cert, err := c.opts.Issued(hello)
	if err != nil && first != nil {
		return first, nil
	}
	return cert, err
}

// Misdirected reports whether host has a different certificate than the one that a connection for
// serverName gets.
func (c *Store) Misdirected(serverName, host string) bool {
	if serverName == "" || host == serverName {
		return false
	}
	files := *c.loaded.Load()
	wanted := c.forHost(files, host)
	if wanted == nil {
		return false
	}
	used := c.forHost(files, strings.ToLower(serverName))
	if used == nil && len(files) > 0 {
		used = &files[0].Cert
	}
	return wanted != used
}

// forHost returns the first certificate in files that is valid for name, or else the
// certificate issued for it, or else nil.
func (c *Store) forHost(files []*keyPair, name string) *tls.Certificate {
	for _, p := range files {
		if p.Cert.Leaf != nil && p.Cert.Leaf.VerifyHostname(name) == nil {
			return &p.Cert
		}
	}
	if cert, err := c.opts.Issued(&tls.ClientHelloInfo{ServerName: name}); err == nil {
		return cert
	}
	return nil
}
