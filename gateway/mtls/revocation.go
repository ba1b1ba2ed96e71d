package mtls

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

// RevocationList is a certificate revocation list (CRL) whose signature was verified.
type RevocationList struct {
	Issuer     *x509.Certificate
	ThisUpdate time.Time // when the list was issued
	NextUpdate time.Time // when the list expires

	serials map[string]bool
}

// parseRevocationLists parses PEM-encoded lists, or a single list in DER format. Each
// must be signed by one of cas.
func parseRevocationLists(data []byte, cas []*x509.Certificate) ([]RevocationList, error) {
	var encoded [][]byte
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		encoded = append(encoded, block.Bytes)
	}
	switch {
	case data == nil:
		return nil, nil
	case len(encoded) == 0:
		encoded = [][]byte{data}
	case len(encoded) < bytes.Count(data, []byte("-----BEGIN ")):
		return nil, errors.New("a PEM block is damaged or incomplete")
	}
	lists := make([]RevocationList, len(encoded))
	for i, der := range encoded {
		var err error
		if lists[i], err = parseRevocationList(der, cas); err != nil {
			return nil, fmt.Errorf("revocation list %d %w", i+1, err)
		}
	}
	return lists, nil
}

func parseRevocationList(der []byte, cas []*x509.Certificate) (RevocationList, error) {
	const deltaIndicator = "2.5.29.27" // RFC 5280 §5.2.4
	crl, err := x509.ParseRevocationList(der)
	if err != nil {
		return RevocationList{}, fmt.Errorf("is not a version 2 CRL in PEM or DER format: %w", err)
	}
	for _, e := range crl.Extensions {
		if e.Id.String() == deltaIndicator {
			return RevocationList{}, errors.New("is a delta CRL, but must be a complete one")
		}
	}
	i := slices.IndexFunc(cas, func(ca *x509.Certificate) bool {
		return bytes.Equal(ca.RawSubject, crl.RawIssuer) && crl.CheckSignatureFrom(ca) == nil
	})
	if i < 0 {
		return RevocationList{}, fmt.Errorf("is not signed by a trusted CA; add the certificate of %s to the CA file", FormatName(crl.RawIssuer))
	}
	if crl.NextUpdate.IsZero() {
		return RevocationList{}, errors.New("has no nextUpdate time, which RFC 5280 requires")
	}
	list := RevocationList{Issuer: cas[i], ThisUpdate: crl.ThisUpdate, NextUpdate: crl.NextUpdate, serials: map[string]bool{}}
	for _, entry := range crl.RevokedCertificateEntries {
		list.serials[entry.SerialNumber.String()] = true
	}
	return list, nil
}

// covers reports whether the list is from the issuer of c. A CA that has replaced its
// key keeps its name, so the signature has to be checked too.
func (l *RevocationList) covers(c *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, l.Issuer.RawSubject) && c.CheckSignatureFrom(l.Issuer) == nil
}

// addRevoked records in result whether c has been revoked. It returns when the newest
// list of c's issuer expires, or the zero time if there is no such list.
func (t *Trust) addRevoked(result *verifiedChain, c *x509.Certificate) (expires time.Time) {
	for _, l := range t.RevocationLists() {
		if !l.covers(c) {
			continue
		}
		if l.serials[c.SerialNumber.String()] {
			result.revoked = fmt.Errorf("%w: the revocation list of %s names serial number %s", ErrRevoked, FormatName(c.RawIssuer), SerialNumber(c))
		}
		if l.NextUpdate.After(expires) {
			expires = l.NextUpdate
		}
	}
	return expires
}

// addRevocationStatus is like addRevoked, but also records until when the status is
// known. Without a list, it is known only if the issuer publishes no revocations.
func (t *Trust) addRevocationStatus(result *verifiedChain, c *x509.Certificate) {
	expires := t.addRevoked(result, c)
	switch {
	case expires.IsZero() && len(c.CRLDistributionPoints)+len(c.OCSPServer) == 0:
	case result.unknown != nil && !expires.Before(result.knownUntil):
	case expires.IsZero():
		result.knownUntil = expires
		result.unknown = fmt.Errorf("%w: clientAuth.crlFile has no revocation list of %s", ErrRevocationUnknown, FormatName(c.RawIssuer))
	default:
		result.knownUntil = expires
		result.unknown = fmt.Errorf("%w: the revocation list of %s expired at %s", ErrListExpired, FormatName(c.RawIssuer), expires.UTC().Format(time.RFC3339))
	}
}
