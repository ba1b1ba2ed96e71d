package replica

import (
	"errors"
	"fmt"

	"meridian/cluster"
	"meridian/internal/storage/secret"
)

// SecretFile is the state file that holds the encrypted secrets and the tokens.
const SecretFile = "secrets"

// Sealed is a record of KindSecret. It holds either an encrypted secret or a token.
type Sealed struct {
	Secret *secret.Secret
	Token  *secret.Token
}

const (
	SecretPrefix = "secret/"
	TokenPrefix  = "token/"
)

// maxVersion limits the version of a record, so that a higher version always exists.
const maxVersion = 1<<63 - 1

func (a Sealed) displaces(b Sealed) bool {
	switch {
	case a.Secret != nil && b.Secret != nil:
		return a.Secret.Displaces(*b.Secret)
	case a.Token != nil && b.Token != nil:
		return a.Token.Displaces(*b.Token)
	}
	return false
}

func parseSealed(r cluster.Record) (out Sealed, err error) {
	var author, key string
	var version uint64
	if len(r.Key) > len(TokenPrefix) && r.Key[:len(TokenPrefix)] == TokenPrefix {
		t, err := secret.DecodeToken(r.Body)
		if err != nil {
			return out, err
		}
		out.Token, author, key, version = &t, t.Author, TokenPrefix+string(t.Name), t.Version
	} else {
		s, err := secret.Decode(r.Body)
		if err != nil {
			return out, err
		}
		out.Secret, author, key, version = &s, s.Author, SecretPrefix+string(s.Name), s.Version
	}
	if key != r.Key || author != string(cluster.IDOf(r.Author)) {
		return out, fmt.Errorf("record %s contains %s by node %s, which does not match its key or signature", r.Key, key, author)
	}
	if version != r.Version.Major || version > maxVersion {
		return out, fmt.Errorf("record %s has version %d but contains version %d; they must be equal and at most %d", r.Key, r.Version.Major, version, uint64(maxVersion))
	}
	return out, nil
}

func (a Sealed) Encode() (body []byte, version uint64, err error) {
	switch {
	case a.Token != nil:
		body, err = a.Token.Encode()
		return body, a.Token.Version, err
	case a.Secret != nil:
		body, err = a.Secret.Encode()
		return body, a.Secret.Version, err
	}
	return nil, 0, errors.New("the record has neither a secret nor a token")
}

// CertificateFile is the state file that holds the encrypted certificates and their
// keys.
const CertificateFile = "certificates"

// parseCertificate parses a record of KindCertificate, which is an encrypted value
// stored under its name.
func parseCertificate(r cluster.Record) (secret.Secret, error) {
	s, err := secret.Decode(r.Body)
	switch {
	case err != nil:
		return s, err
	case string(s.Name) != r.Key || s.Author != string(cluster.IDOf(r.Author)):
		return s, fmt.Errorf("record %s contains %s by node %s, which does not match its key or signature", r.Key, s.Name, s.Author)
	case s.Version != r.Version.Major || s.Version > maxVersion:
		return s, fmt.Errorf("record %s has version %d but contains version %d; they must be equal and at most %d", r.Key, r.Version.Major, s.Version, uint64(maxVersion))
	}
	return s, nil
}
