package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"meridian/internal/text/textfile"
)

// Limits of the files that are read, in bytes.
const (
	maxTokenFile = 4096
	maxPEM       = 16 << 20 // the certificates of a whole system
)

// ReadToken reads a bearer token from a file, which holds nothing else.
func ReadToken(path string) (string, error) {
	data, err := textfile.ReadGiven(path, maxTokenFile)
	if err != nil {
		return "", fmt.Errorf("reading token file: %w", err)
	}
	token := strings.TrimSpace(string(data))
	if token == "" || strings.ContainsAny(token, " \t\r\n") {
		return "", fmt.Errorf("token file %q: want one token on one line", path)
	}
	return token, nil
}

// TLSFiles are PEM files for https servers; empty names are none.
type TLSFiles struct {
	CA   string // certificates that sign servers; the system's without
	Cert string // the caller's certificate, with Key
	Key  string
}

// config returns the TLS configuration.
func (f TLSFiles) config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("client certificate and key: want both or none")
	}
	if f.Cert != "" {
		pair, err := f.pair()
		if err != nil {
			return nil, fmt.Errorf("reading client certificate %q and key %q: %w", f.Cert, f.Key, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if f.CA == "" {
		return c, nil
	}
	pem, err := textfile.ReadGiven(f.CA, maxPEM)
	if err != nil {
		return nil, fmt.Errorf("reading CA file: %w", err)
	}
	c.RootCAs = x509.NewCertPool()
	if !c.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("CA file %q: want certificates in PEM form, found none", f.CA)
	}
	return c, nil
}

// pair reads the caller's certificate and its key.
func (f TLSFiles) pair() (tls.Certificate, error) {
	certificate, err := textfile.ReadGiven(f.Cert, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadGiven(f.Key, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}
