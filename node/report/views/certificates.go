package views

import (
	"time"

	"meridian/gateway/mtls"
	"meridian/gateway/servercert"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

// certificateProblems reports a certificate that clients reject or soon will, or whose files cannot be read.
func certificateProblems(c servercert.State, now time.Time, add problems.Add) {
	subject := "certificate/" + c.File
	if c.Missing {
		add(catalogue.CertificateUnreadable, subject, "the certificate cannot be read, so TLS connections that need it fail (retrying every few seconds): %s", c.Error)
		return
	}
	switch left := c.NotAfter.Sub(now); {
	case c.NotBefore.After(now):
		add(catalogue.CertificateNotYetValid, subject, "the certificate is not valid before %s, so clients reject it", c.NotBefore.UTC().Format(time.RFC3339))
	case left <= 0:
		add(catalogue.CertificateExpired, subject, "the certificate expired at %s, so clients reject it", c.NotAfter.UTC().Format(time.RFC3339))
	case left < min(problems.ExpiresSoon, c.NotAfter.Sub(c.NotBefore)/5):
		add(catalogue.CertificateExpires, subject, "the certificate expires at %s; replace its files, which are reloaded automatically", c.NotAfter.UTC().Format(time.RFC3339))
	}
	if c.Error != "" {
		add(catalogue.CertificateUnreadable, subject, "the certificate could not be reloaded, so the previous one is still in use: %s", c.Error).Severity = catalogue.Warning
	}
}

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
