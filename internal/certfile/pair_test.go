package certfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writePEM(t *testing.T, kind string, der []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file.pem")
	if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// writePair writes a new self-signed certificate and its key.
func writePair(t *testing.T) (certFile, keyFile string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"api.test"}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return writePEM(t, "CERTIFICATE", cert), writePEM(t, "PRIVATE KEY", key)
}

func TestReadAndEqual(t *testing.T) {
	read := func(certFile, keyFile string) *Pair {
		p, err := Read(certFile, keyFile)
		if err != nil {
			t.Fatal(err)
		}
		return &p
	}
	cert, key := writePair(t)
	p := read(cert, key)
	if err := p.Cert.Leaf.VerifyHostname("api.test"); err != nil {
		t.Error(err)
	}
	if !p.Equal(read(cert, key)) {
		t.Error("got different pairs from the same files, want equal ones")
	}
	if p.Equal(read(writePair(t))) {
		t.Error("got equal pairs from different files, want different ones")
	}
}

func TestReadErrors(t *testing.T) {
	cert, key := writePair(t)
	_, otherKey := writePair(t)
	missing := filepath.Join(t.TempDir(), "missing.pem")
	for _, c := range []struct{ name, cert, key, want string }{
		{"missing certificate", missing, key, "reading certificate file: "},
		{"missing key", cert, missing, "reading key file: "},
		{"oversized certificate", writePEM(t, "CERTIFICATE", make([]byte, MaxSize)), key, "reading certificate file: "},
		{"wrong key", cert, otherKey, "reading certificate " + cert + " with key " + otherKey},
	} {
		if _, err := Read(c.cert, c.key); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error that begins with %q", c.name, err, c.want)
		}
	}
}
