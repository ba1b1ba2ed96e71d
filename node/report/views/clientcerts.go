package views

import (
	"time"

	"meridian/gateway/mtls"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

// clientCertificateProblems reports the certificates for backends and the revocation
// lists that have expired or soon will.
func clientCertificateProblems(config *mtls.Config, now time.Time, add problems.Add) {
	for _, c := range config.All() {
		if c.TLS == nil {
			continue
		}
		subject, end := "clientCertificate/"+c.Name, c.Leaf.NotAfter.UTC().Format(time.RFC3339)
		switch left := c.Leaf.NotAfter.Sub(now); {
		case left <= 0:
			add(catalogue.ClientCertificateExpired, subject, "the client certificate expired at %s, so backends reject it; store a new one with meridian secret set", end)
		case left < min(problems.ExpiresSoon, c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)/5):
			add(catalogue.ClientCertificateExpires, subject, "the client certificate expires at %s; store a new one with meridian secret set", end)
		}
	}
	for _, list := range config.ClientTrust().RevocationLists() {
		issuer, end := mtls.FormatName(list.Issuer.RawSubject), list.NextUpdate.UTC().Format(time.RFC3339)
		switch left := list.NextUpdate.Sub(now); {
		case left <= 0:
			add(catalogue.CRLExpired, "crl/"+issuer, "the revocation list expired at %s, so the clients of this CA are rejected; update clientAuth.crlFile", end)
		case left < min(problems.ExpiresSoon, list.NextUpdate.Sub(list.ThisUpdate)/5):
			add(catalogue.CRLExpires, "crl/"+issuer, "the revocation list expires at %s, and the clients of this CA will then be rejected; update clientAuth.crlFile", end)
		}
	}
}
