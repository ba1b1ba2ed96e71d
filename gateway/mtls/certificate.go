package mtls

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // a thumbprint is defined as the SHA-1 hash of a certificate
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"meridian/internal/certfile"
)

// Certificate is a client certificate, with or without its private key. Leaf and TLS
// are both nil if it is stored in a secret that this node cannot read.
type Certificate struct {
	Name string            // name in the service document; empty for a certificate that a policy supplies
	Leaf *x509.Certificate // the first certificate of the chain
	TLS  *tls.Certificate  // the chain and its private key; nil if there is no key

	id string
}

// ID identifies the chain. It is empty for a nil or unavailable certificate.
func (c *Certificate) ID() string {
	if c == nil {
		return ""
	}
	return c.id
}

// String describes the certificate without its key.
func (c *Certificate) String() string {
	if c.Leaf == nil {
		return c.Name
	}
	return strings.TrimSpace(fmt.Sprintf("%s (%s, thumbprint %s)", c.Name, FormatName(c.Leaf.RawSubject), Thumbprint(c.Leaf)))
}

// GoString hides the key.
func (c *Certificate) GoString() string { return c.String() }

// Present makes config send the certificate whenever a server asks for one, even if the
// server does not list its issuer. config must have its own session cache, because a
// resumed session keeps the identity of the original one.
func (c *Certificate) Present(config *tls.Config) {
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if c.TLS == nil {
			return nil, fmt.Errorf("the private key of client certificate %s is not available", c.Name)
		}
		return c.TLS, nil
	}
}

// Parse reads a certificate chain and, if data contains one, its private key. data is
// PEM, a DER certificate or a PKCS #12 (PFX) file. The last two may be encoded in
// base64. password applies to PKCS #12. Errors never quote data.
func Parse(data []byte, password string) (*Certificate, error) {
	if bytes.Contains(data, []byte("-----BEGIN ")) {
		return parsePEM(data)
	}
	if decoded, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(string(data)), "")); err == nil {
		data = decoded
	}
	if leaf, err := x509.ParseCertificate(data); err == nil {
		return newCertificate([]*x509.Certificate{leaf}, nil), nil
	}
	return parsePKCS12(data, password)
}

func newCertificate(chain []*x509.Certificate, pair *tls.Certificate) *Certificate {
	sum := chainHash(chain)
	return &Certificate{Leaf: chain[0], TLS: pair, id: string(sum[:])}
}

func chainHash(chain []*x509.Certificate) (sum [sha256.Size]byte) {
	h := sha256.New()
	for _, c := range chain {
		h.Write(c.Raw)
	}
	h.Sum(sum[:0])
	return sum
}

func parsePEM(data []byte) (*Certificate, error) {
	chain, err := ParseChain(data)
	switch {
	case err != nil:
		return nil, err
	case !HasPrivateKey(data):
		return newCertificate(chain, nil), nil
	case bytes.Contains(data, []byte("ENCRYPTED PRIVATE KEY-----")), bytes.Contains(data, []byte("Proc-Type: 4,ENCRYPTED")):
		return nil, errors.New("the PEM private key is encrypted; decrypt it with openssl pkey, or use a PKCS #12 file")
	}
	return withKey(chain, data)
}

// HasPrivateKey reports whether data contains a private key in PEM format.
func HasPrivateKey(data []byte) bool { return bytes.Contains(data, []byte("PRIVATE KEY-----")) }

// withKey pairs a PEM private key with the certificate that it belongs to, and moves
// that certificate to the front. Export tools do not agree on the order of a chain.
func withKey(chain []*x509.Certificate, key []byte) (*Certificate, error) {
	for i, leaf := range chain {
		pair, err := tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw}), key)
		if err != nil {
			continue
		}
		chain[0], chain[i] = chain[i], chain[0]
		for _, issuer := range chain[1:] {
			pair.Certificate = append(pair.Certificate, issuer.Raw)
		}
		return newCertificate(chain, &pair), nil
	}
	return nil, errors.New("the private key is not valid or does not belong to the certificate")
}

func parsePKCS12(data []byte, password string) (*Certificate, error) {
	key, leaf, issuers, err := pkcs12.DecodeChain(data, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, errors.New("the password of the PKCS #12 file is missing or wrong")
	}
	if err != nil {
		return nil, errors.New("the data is not a certificate in PEM, DER or PKCS #12 format")
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, errors.New("the private key must be an RSA, ECDSA or Ed25519 key")
	}
	return withKey(append([]*x509.Certificate{leaf}, issuers...), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// ParseChain returns the certificates in PEM data, of which there must be at least one.
func ParseChain(data []byte) ([]*x509.Certificate, error) {
	var chain []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d is not valid: %w", len(chain)+1, err)
		}
		chain = append(chain, c)
	}
	if len(chain) == 0 {
		return nil, errors.New("the data contains no PEM certificate" + certfile.ConversionHint(data))
	}
	return chain, nil
}

// Thumbprint returns the SHA-1 hash of c in upper-case hexadecimal, as Azure shows it.
func Thumbprint(c *x509.Certificate) string {
	sum := sha1.Sum(c.Raw) //nolint:gosec // see the import
	return strings.ToUpper(hex.EncodeToString(sum[:]))
}

// HasThumbprint reports whether text is the SHA-1 or SHA-256 hash of c. It ignores
// case, colons and spaces.
func HasThumbprint(c *x509.Certificate, text string) bool {
	text = plainHex(text)
	if len(text) == 2*sha256.Size {
		sum := sha256.Sum256(c.Raw)
		return strings.EqualFold(text, hex.EncodeToString(sum[:]))
	}
	return text == Thumbprint(c)
}

// IsThumbprint reports whether text has the form that HasThumbprint expects.
func IsThumbprint(text string) bool {
	sum, err := hex.DecodeString(plainHex(text))
	return err == nil && (len(sum) == sha1.Size || len(sum) == sha256.Size)
}

// SerialNumber returns the serial number of c as .NET shows it: the bytes of its DER
// encoding in upper-case hexadecimal.
func SerialNumber(c *x509.Certificate) string {
	number := c.SerialNumber.Bytes()
	if len(number) == 0 || number[0] >= 0x80 {
		number = append([]byte{0}, number...)
	}
	return strings.ToUpper(hex.EncodeToString(number))
}

// HasSerialNumber reports whether text is the serial number of c in hexadecimal. It
// ignores case, colons, spaces and leading zeros.
func HasSerialNumber(c *x509.Certificate, text string) bool {
	text = plainHex(text)
	return text != "" && strings.TrimLeft(text, "0") == strings.TrimLeft(SerialNumber(c), "0")
}

// plainHex converts text to upper case and removes separators, including the invisible
// mark that Windows adds when a thumbprint is copied.
func plainHex(text string) string {
	return strings.ToUpper(strings.Map(func(r rune) rune {
		if r == ':' || r == ' ' || r == '\u200e' {
			return -1
		}
		return r
	}, text))
}
