package certfile

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
)

// KeyPair is tls.X509KeyPair with a ConversionHint in its error.
func KeyPair(chain, key []byte) (tls.Certificate, error) {
	if err := cmp.Or(CheckBlocks(chain), checkComplete(chain)); err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		err = fmt.Errorf("%w%s", err, cmp.Or(ConversionHint(chain), ConversionHint(key)))
	}
	return pair, err
}

// Pool returns the certificates in PEM data, of which there must be at least one.
func Pool(data []byte) (*x509.CertPool, error) {
	if err := CheckBlocks(data); err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(data) {
		return nil, errors.New("the file contains no PEM certificate" + ConversionHint(data))
	}
	return pool, nil
}

// CheckBlocks returns an error if files were concatenated so that a PEM block does not start
// its line. encoding/pem would silently skip that block.
func CheckBlocks(data []byte) error {
	for _, joint := range []string{"----------BEGIN ", "\ufeff-----BEGIN "} {
		if before, _, found := bytes.Cut(data, []byte(joint)); found {
			line := 1 + bytes.Count(before, []byte("\n"))
			return fmt.Errorf("line %d has %q, but -----BEGIN must be at the start of a line", line, joint)
		}
	}
	return nil
}

// checkComplete returns an error if encoding/pem would skip a damaged block, which leaves a gap in the chain.
func checkComplete(chain []byte) error {
	const begin = "-----BEGIN "
	line, startsLine := 1, true
	for i, part := range bytes.Split(chain, []byte(begin)) {
		block, _ := pem.Decode(append([]byte(begin), part...))
		if i > 0 && (block == nil || !startsLine) {
			return fmt.Errorf("the PEM block on line %d is incomplete, indented or has special characters", line)
		}
		line += bytes.Count(part, []byte("\n"))
		startsLine = len(part) == 0 || bytes.HasSuffix(part, []byte("\n"))
	}
	return nil
}

// ConversionHint returns a suffix for an error message that says how to convert data to PEM.
// It returns "" if it does not recognize the format.
func ConversionHint(data []byte) string {
	if err := CheckBlocks(data); err != nil {
		return "; " + err.Error()
	}
	// The binary formats are ASN.1 sequences that differ in their first element.
	switch first := sequenceContent(data); {
	case bytes.HasPrefix(first, []byte{2, 1, 3}): // version 3
		return "; convert the PKCS #12 (.pfx) file with: openssl pkcs12 -in FILE -nokeys -out cert.pem" +
			" && openssl pkcs12 -in FILE -nocerts -nodes -out key.pem"
	case bytes.HasPrefix(first, []byte{2, 1}), bytes.HasPrefix(sequenceContent(first), []byte{6}): // a version, or a cipher's OID
		return "; convert the DER key with: openssl pkey -inform DER -in FILE -out key.pem"
	case bytes.HasPrefix(first, []byte{6}): // the OID of the content type
		return "; convert the PKCS #7 (.p7b) file with: openssl pkcs7 -inform DER -in FILE -print_certs -out cert.pem"
	case sequenceContent(first) != nil:
		return "; convert the DER certificate with: openssl x509 -inform DER -in FILE -out cert.pem"
	case bytes.Contains(data, []byte("-----BEGIN PKCS7")):
		return "; convert the PKCS #7 (.p7b) file with: openssl pkcs7 -in FILE -print_certs -out cert.pem"
	}
	return ""
}

// sequenceContent returns the bytes after the header of an ASN.1 sequence, or nil. Unlike
// encoding/asn1, it accepts the indefinite lengths that some PKCS #12 files have.
func sequenceContent(data []byte) []byte {
	if len(data) < 8 || data[0] != 0x30 || data[1] > 0x84 {
		return nil
	}
	return data[2+max(int(data[1])-0x80, 0):]
}
