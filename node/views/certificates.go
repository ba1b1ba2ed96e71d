package views

import (
	"time"

	"meridian/gateway"
	"meridian/node/support/problems"
)

// certificateProblems reports certificates that clients reject or soon will, and
// certificate files that cannot be read.
func certificateProblems(list []gateway.CertificateState, now time.Time, add problems.Add) {
	for _, c := range list {
		subject := "certificate/" + c.File
		if c.Missing {
			add("critical", "certificate_unreadable", subject, "the certificate cannot be read, so TLS connections that need it fail (retrying every few seconds): %s", c.Error)
			continue
		}
		switch left := c.NotAfter.Sub(now); {
		case c.NotBefore.After(now):
			add("critical", "certificate_not_yet_valid", subject, "the certificate is not valid before %s, so clients reject it", c.NotBefore.UTC().Format(time.RFC3339))
		case left <= 0:
			add("critical", "certificate_expired", subject, "the certificate expired at %s, so clients reject it", c.NotAfter.UTC().Format(time.RFC3339))
		case left < min(problems.ExpiresSoon, c.NotAfter.Sub(c.NotBefore)/5):
			add("warning", "certificate_expires", subject, "the certificate expires at %s; replace its files, which are reloaded automatically", c.NotAfter.UTC().Format(time.RFC3339))
		}
		if c.Error != "" {
			add("warning", "certificate_unreadable", subject, "the certificate could not be reloaded, so the previous one is still in use: %s", c.Error)
		}
	}
}
