package mtls

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// The errors of Trust.Verify wrap one of these.
var (
	ErrNotYetValid       = errors.New("the certificate is not valid yet")
	ErrExpired           = errors.New("the certificate has expired")
	ErrNotTrusted        = errors.New("the certificate is not trusted")
	ErrRevoked           = errors.New("the certificate has been revoked")
	ErrRevocationUnknown = errors.New("the revocation status of the certificate is unknown")
	ErrListExpired       = fmt.Errorf("%w", ErrRevocationUnknown) // the cause is an expired revocation list
)

// maxCachedChains is the number of verified chains that a Trust remembers.
const maxCachedChains = 4096

// Trust verifies the certificates of clients. It trusts only the CAs that it was given,
// and never the system's, because anyone can obtain a certificate from a public CA. A
// nil *Trust trusts no certificate. It is safe for concurrent use.
type Trust struct {
	cas   []*x509.Certificate
	pool  *x509.CertPool
	lists []RevocationList

	mu       sync.Mutex
	verified map[[sha256.Size]byte]verifiedChain // by hash of the presented chain
}

// verifiedChain is the cached result of checking the signatures of a chain, which would
// otherwise cost more than the rest of a request.
type verifiedChain struct {
	from, until time.Time // period in which all of the issuers are valid
	revoked     error     // non-nil if a revocation list names a certificate of the chain
	unknown     error     // why the revocation status is not known after knownUntil
	knownUntil  time.Time
}

// NewTrust returns a Trust for the CA certificates in caPEM. crls holds revocation
// lists in PEM format, or one list in DER format, and may be empty.
func NewTrust(caPEM, crls []byte) (*Trust, error) {
	cas, err := ParseChain(caPEM)
	if err != nil {
		return nil, err
	}
	t := &Trust{cas: cas, pool: x509.NewCertPool(), verified: map[[sha256.Size]byte]verifiedChain{}}
	for _, ca := range cas {
		t.pool.AddCert(ca)
	}
	if t.lists, err = parseRevocationLists(crls, cas); err != nil {
		return nil, err
	}
	return t, nil
}

// Pool returns the trusted CAs, or nil if there are none.
func (t *Trust) Pool() *x509.CertPool {
	if t == nil {
		return nil
	}
	return t.pool
}

// CAs returns the trusted CAs.
func (t *Trust) CAs() []*x509.Certificate {
	if t == nil {
		return nil
	}
	return t.cas
}

// RevocationLists returns the revocation lists of the CAs.
func (t *Trust) RevocationLists() []RevocationList {
	if t == nil {
		return nil
	}
	return t.lists
}

// Skip selects the checks that Trust.Verify leaves out. The zero value skips none.
type Skip struct{ NotBefore, NotAfter, Trust, Revocation bool }

// Verify checks a client's certificate, which is the first of chain. The others are the
// intermediate certificates that the client sent.
func (t *Trust) Verify(chain []*x509.Certificate, now time.Time, skip Skip) error {
	leaf := chain[0]
	switch {
	case !skip.NotBefore && now.Before(leaf.NotBefore):
		return fmt.Errorf("%w: it is valid from %s", ErrNotYetValid, leaf.NotBefore.UTC().Format(time.RFC3339))
	case !skip.NotAfter && now.After(leaf.NotAfter):
		return fmt.Errorf("%w: it was valid until %s", ErrExpired, leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	var result verifiedChain
	if skip.Trust {
		t.addRevocationStatus(&result, leaf)
	} else {
		var err error
		if result, err = t.verifyChain(chain, now); err != nil {
			return err
		}
	}
	switch {
	case skip.Revocation:
		return nil
	case result.revoked != nil:
		return result.revoked
	case now.After(result.knownUntil):
		return result.unknown
	}
	return nil
}

// verifyChain checks that a trusted CA has signed the chain, unless the result is
// cached. It does not check the validity period of the leaf.
func (t *Trust) verifyChain(chain []*x509.Certificate, now time.Time) (verifiedChain, error) {
	if t == nil {
		return verifiedChain{}, fmt.Errorf("%w: clientAuth.caFile is not set", ErrNotTrusted)
	}
	key := chainHash(chain)
	t.mu.Lock()
	result, ok := t.verified[key]
	t.mu.Unlock()
	if ok && !now.Before(result.from) && !now.After(result.until) {
		return result, nil
	}
	result, err := t.buildPaths(chain, now)
	if err != nil {
		return result, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.verified) >= maxCachedChains {
		clear(t.verified)
	}
	t.verified[key] = result
	return result, nil
}

// buildPaths finds all paths from the leaf to a trusted CA, and looks up the revocation
// status of the certificates on them.
func (t *Trust) buildPaths(chain []*x509.Certificate, now time.Time) (verifiedChain, error) {
	// Trusted CAs are also intermediates, so that the path continues to the root that may
	// have revoked one of them.
	intermediates := t.pool.Clone()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	leaf := *chain[0]
	leaf.NotBefore, leaf.NotAfter = now, now // Verify checks these, unless it is told to skip them
	paths, err := leaf.Verify(x509.VerifyOptions{
		Roots: t.pool, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return verifiedChain{}, fmt.Errorf("%w: %w", ErrNotTrusted, err)
	}
	result := verifiedChain{until: now.Add(time.Hour)}
	t.addRevocationStatus(&result, chain[0])
	for _, path := range paths {
		for _, issuer := range path[1:] {
			if issuer.NotBefore.After(result.from) {
				result.from = issuer.NotBefore
			}
			if issuer.NotAfter.Before(result.until) {
				result.until = issuer.NotAfter
			}
			if slices.ContainsFunc(t.cas, issuer.Equal) {
				t.addRevoked(&result, issuer) // a trusted CA needs no list, but may be named in one
			} else {
				t.addRevocationStatus(&result, issuer)
			}
		}
	}
	return result, nil
}
