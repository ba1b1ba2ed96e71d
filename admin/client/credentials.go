package client

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"meridian/internal/certfile"
	"meridian/internal/text/textfile"
)

// File size limits, in bytes.
const (
	maxTokenFile = 16 << 10
	maxPEM       = 16 << 20 // enough for a system's CA bundle
)

// ReadToken reads a bearer token from a file that contains nothing else.
func ReadToken(path string) (string, error) {
	data, err := textfile.ReadGiven(path, maxTokenFile)
	if err != nil {
		return "", fmt.Errorf("reading token file: %w", err)
	}
	token := strings.TrimSpace(string(data))
	if token == "" || strings.ContainsAny(token, " \t\r\n") {
		return "", fmt.Errorf("token file %q must contain exactly one token, on one line", path)
	}
	return token, nil
}

// TLSFiles names the PEM files to use with HTTPS servers. All are optional.
type TLSFiles struct {
	CA   string // CA certificates that verify the server; defaults to the system's
	Cert string // client certificate; requires Key
	Key  string
}

// config returns the TLS configuration.
func (f TLSFiles) config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("a client certificate and its key must be given together")
	}
	if f.Cert != "" {
		pair, err := f.keyPair()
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
	if c.RootCAs, err = certfile.Pool(pem); err != nil {
		return nil, fmt.Errorf("reading CA file %q: %w", f.CA, err)
	}
	return c, nil
}

// keyPair reads the client certificate and its key.
func (f TLSFiles) keyPair() (tls.Certificate, error) {
	certificate, err := textfile.ReadGiven(f.Cert, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadGiven(f.Key, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	return certfile.KeyPair(certificate, key)
}
