package setup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"meridian/internal/certfile"
	"meridian/internal/text/textfile"
)

// Values of --tls.
const (
	tlsACME      = "acme"
	tlsFiles     = "files"
	tlsPrivateCA = "private-ca"
	tlsNone      = "none"
)

// Values of --dashboard.
const (
	DashboardLoopback = "loopback"
	dashboardHTTPS    = "https"
)

// maxPEMFile is the size limit of the user's certificate and key files.
const maxPEMFile = 1 << 20

func tlsSources() []string { return []string{tlsACME, tlsFiles, tlsPrivateCA, tlsNone} }

// tlsSetup holds the TLS settings of the gateways and the dashboard.
type tlsSetup struct {
	TLS               string // one of tlsSources; empty until it is chosen
	Dashboard         string
	Email             string
	TermsAgreed       bool
	CertFile, KeyFile string

	supplied *suppliedCertificate // nil unless TLS is tlsFiles
}

// suppliedCertificate is the user's own certificate.
type suppliedCertificate struct {
	certPEM, keyPEM []byte
	leaf            *x509.Certificate
	trusted         bool // whether it chains to a root CA of this system
}

// inferTLS chooses the source of certificates if other settings imply it.
func (s *Installation) inferTLS() {
	switch {
	case s.TLS != "":
	case s.CertFile != "" || s.KeyFile != "":
		s.TLS = tlsFiles
	case s.TermsAgreed || s.Email != "":
		s.TLS = tlsACME
	case s.Local && s.Gateways:
		s.TLS = tlsPrivateCA
	}
}

// missingTLS lists the TLS flags that are required and not set.
func (s *Installation) missingTLS() []string {
	switch {
	case s.Gateways && s.TLS == "":
		return []string{"--tls"}
	case s.Gateways && s.TLS == tlsACME && !s.TermsAgreed:
		return []string{"--acme-agree-terms"}
	case s.TLS == tlsFiles && (s.CertFile == "" || s.KeyFile == ""):
		return []string{"both --certificate and --key"}
	}
	return nil
}

// checkTLS rejects TLS settings that would have no effect or could not work.
func (s *Installation) checkTLS() error {
	switch {
	case s.TLS != tlsFiles && s.CertFile+s.KeyFile != "":
		return fmt.Errorf("--certificate and --key cannot be used with --tls %s", s.TLS)
	case s.TLS != tlsACME && (s.TermsAgreed || s.Email != ""):
		return fmt.Errorf("--acme-email and --acme-agree-terms cannot be used with --tls %s", s.TLS)
	case s.TLS == tlsACME && s.Local:
		return errors.New("--tls acme cannot be used with --local, because Let's Encrypt must reach the name servers from the internet; use --tls private-ca")
	case s.TLS == "" || s.TLS == tlsNone:
		return nil
	case !s.Gateways && (s.TLS == tlsACME || s.Dashboard != dashboardHTTPS):
		return fmt.Errorf("--tls %s has no effect in a DNS-only setup, where your own servers terminate TLS; "+
			"use --protocol HTTPS to check them over TLS, or --backend to put gateways in front of them", s.TLS)
	case s.TLS == tlsFiles:
		return s.loadCertificate()
	}
	return nil
}

// loadCertificate reads the user's certificate, and checks that it is valid for the
// names that it will be presented for.
func (s *Installation) loadCertificate() (err error) {
	if s.supplied, err = readCertificate(s.CertFile, s.KeyFile); err != nil {
		return fmt.Errorf("reading --certificate and --key: %w", err)
	}
	if end := s.supplied.leaf.NotAfter; time.Now().After(end) {
		return fmt.Errorf("certificate %s expired on %s", s.CertFile, end.Format(time.DateOnly))
	}
	names, advice := s.ClientNames(), "pass the names that clients use with --hostname"
	if !s.Gateways {
		names, advice = []string{s.NameServer(0)}, "that is the name at which you open the dashboard"
	}
	for _, name := range names {
		if !s.supplied.covers(name) {
			return fmt.Errorf("certificate %s is valid for %q, but not for %s; %s", s.CertFile, s.supplied.leaf.DNSNames, name, advice)
		}
	}
	return nil
}

func readCertificate(certFile, keyFile string) (c *suppliedCertificate, err error) {
	c = &suppliedCertificate{}
	if c.certPEM, err = textfile.Read(certFile, maxPEMFile); err != nil {
		return nil, err
	}
	if c.keyPEM, err = textfile.Read(keyFile, maxPEMFile); err != nil {
		return nil, err
	}
	pair, err := certfile.KeyPair(c.certPEM, c.keyPEM)
	if err != nil {
		return nil, err
	}
	chain := x509.NewCertPool()
	chain.AppendCertsFromPEM(c.certPEM)
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Intermediates: chain})
	c.leaf, c.trusted, c.certPEM = pair.Leaf, err == nil, nil
	for _, der := range pair.Certificate { // the file may hold the key too, and the copy is world-readable
		c.certPEM = append(c.certPEM, encodePEM("CERTIFICATE", der)...)
	}
	return c, nil
}

func (c *suppliedCertificate) covers(name string) bool {
	return c != nil && c.leaf.VerifyHostname(name) == nil
}

// ClientNames returns the host names that clients put in their URLs.
func (s *Installation) ClientNames() []string {
	if len(s.Hostnames) > 0 {
		return s.Hostnames
	}
	return []string{s.Domain()}
}

// GatewayTLS reports whether there are gateways that serve HTTPS.
func (s *Installation) GatewayTLS() bool { return s.Gateways && s.TLS != tlsNone }

// GatewayCertificate returns the base name of the gateways' .crt and .key files, or
// an empty string if they use none.
func (s *Installation) GatewayCertificate() string {
	if !s.Gateways {
		return ""
	}
	return map[string]string{tlsFiles: "tls", tlsPrivateCA: "generated"}[s.TLS]
}

// DashboardCertificate returns the base name of the dashboard's .crt and .key files,
// or an empty string if it is served on loopback without TLS.
func (s *Installation) DashboardCertificate() string {
	switch {
	case s.Dashboard != dashboardHTTPS:
		return ""
	case s.supplied.covers(s.NameServer(0)):
		return "tls"
	}
	return "generated"
}

// DashboardURL returns the address of the primary's dashboard.
func (s *Installation) DashboardURL() string {
	scheme, host := "https", s.Machines[0].Host()
	switch certificate := s.DashboardCertificate(); {
	case certificate == "tls":
		host = s.NameServer(0)
	case certificate == "" && s.Local:
		scheme = "http"
	case certificate == "":
		scheme, host = "http", "127.0.0.1"
	}
	return fmt.Sprintf("%s://%s:%d", scheme, host, s.Ports().Admin)
}

// SkippedCertificateCheck returns the setting that health checks of the gateways
// must turn off to accept their certificate, or an empty string if there is none.
func (s *Installation) SkippedCertificateCheck() string {
	switch {
	case s.TLS == tlsPrivateCA, s.supplied != nil && !s.supplied.trusted:
		return "validateCertificateChain"
	case s.supplied != nil && !s.supplied.covers(s.Domain()):
		return "validateCertificateName"
	}
	return ""
}

// certificateFiles returns the certificates and keys that the node files refer to.
func (s *Installation) certificateFiles() (files []generatedFile, err error) {
	if s.GatewayCertificate() == "generated" || s.DashboardCertificate() == "generated" {
		if files, err = s.generateCertificate(); err != nil {
			return nil, fmt.Errorf("generating a certificate: %w", err)
		}
	}
	if c := s.supplied; c != nil {
		files = append(files,
			generatedFile{name: "tls.crt", description: "copy of your certificate", data: c.certPEM, shared: true},
			generatedFile{name: "tls.key", description: "copy of its private key (secret)", data: c.keyPEM, shared: true, secret: true})
	}
	return files, nil
}

// generateCertificate creates a private CA, and a certificate for the names of the
// service and the addresses of the nodes. The CA's key is discarded, so trusting the
// CA does not allow anyone to issue other certificates.
func (s *Installation) generateCertificate() ([]generatedFile, error) {
	caKey, err1 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	key, err2 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	from, until := time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Meridian private CA"}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Meridian"}, NotBefore: from, NotAfter: until,
		DNSNames: append([]string{s.Domain(), "*." + s.Zone, "*.regional." + s.Zone, "*.direct." + s.Zone}, s.Hostnames...),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, m := range s.NameServers() {
		for _, a := range m.PublicAddrs() {
			leaf.IPAddresses = append(leaf.IPAddresses, a.AsSlice())
		}
	}
	caDER, err := x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey)
	if err != nil {
		return nil, err
	}
	if ca, err = x509.ParseCertificate(caDER); err != nil { // adds the key identifier, which strict clients require
		return nil, err
	}
	leafDER, err1 := x509.CreateCertificate(rand.Reader, leaf, ca, key.Public(), caKey)
	keyDER, err2 := x509.MarshalPKCS8PrivateKey(key)
	return []generatedFile{
		{name: "ca.crt", description: "private CA that clients must trust", data: encodePEM("CERTIFICATE", caDER)},
		{name: "generated.crt", description: "certificate issued by that CA, valid for one year", data: encodePEM("CERTIFICATE", leafDER), shared: true},
		{name: "generated.key", description: "private key of the certificate (secret)", data: encodePEM("PRIVATE KEY", keyDER), shared: true, secret: true},
	}, errors.Join(err1, err2)
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
