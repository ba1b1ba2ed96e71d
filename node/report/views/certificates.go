package views

import (
	"time"

	"meridian/gateway/servercert"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

// certificateProblems reports certificates that clients reject or soon will, and
// certificate files that cannot be read.
func certificateProblems(list []servercert.State, now time.Time, add problems.Add) {
	for _, c := range list {
		subject := "certificate/" + c.File
		if c.Missing {
			add(catalogue.CertificateUnreadable, subject, "the certificate cannot be read, so TLS connections that need it fail (retrying every few seconds): %s", c.Error)
			continue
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
}
