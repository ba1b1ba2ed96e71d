package certfile

import (
	"crypto/x509"
	"strings"
	"testing"

	"meridian/internal/testing/certtest"
)

// TestConcatenatedFiles checks that no certificate is lost silently when files are joined with cat.
func TestConcatenatedFiles(t *testing.T) {
	cert := certtest.SelfSigned(t, x509.Certificate{})
	one := string(cert.PEM())
	for text, want := range map[string]string{
		one + one:                          "",
		one + strings.TrimSpace(one) + one: `has "----------BEGIN "`,
		one + "\ufeff" + one:               `has "\ufeff-----BEGIN "`,
	} {
		_, poolErr := Pool([]byte(text))
		_, pairErr := KeyPair([]byte(text), cert.KeyPEM())
		for _, err := range []error{poolErr, pairErr} {
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got error %v, want %q", err, want)
			}
		}
	}
}
