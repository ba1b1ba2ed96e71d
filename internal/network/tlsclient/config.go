package tlsclient

import (
	"crypto/tls"
	"slices"
	"strings"
)

// Config returns a new client configuration. allowLegacy adds TLS 1.0 and 1.1, RSA key exchange, CBC
// with SHA-256 and 3DES. Newer choices are still preferred.
func Config(serverName string, allowLegacy bool) *tls.Config {
	c := &tls.Config{
		ServerName: serverName,
		MinVersion: tls.VersionTLS12,
		// IIS asks for a client certificate after it has seen a request. If that were allowed only once,
		// a probe would pass where the second request on a pooled connection fails.
		Renegotiation: tls.RenegotiateFreelyAsClient,
	}
	if !allowLegacy {
		return c
	}
	c.MinVersion = tls.VersionTLS10
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if !strings.Contains(suite.Name, "RC4") { // prohibited by RFC 7465
			c.CipherSuites = append(c.CipherSuites, suite.ID)
		}
	}
	return c
}
