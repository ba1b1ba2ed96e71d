package secretstore

import (
	"errors"
	"fmt"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/storage/secret"
	"meridian/node/base/replica"
)

// SecretFile is the state file that holds the encrypted secrets and the tokens.
const SecretFile = "secrets"

// Sealed is a replicated record. It holds either an encrypted secret or a token.
type Sealed struct {
	Secret *secret.Secret
	Token  *secret.Token
}

const (
	SecretPrefix = "secret/"
	TokenPrefix  = "token/"
)

func (a Sealed) displaces(b Sealed) bool {
	switch {
	case a.Secret != nil && b.Secret != nil:
		return a.Secret.Replaces(*b.Secret)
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
	if version != r.Version.Major || version > replica.MaxVersion {
		return out, fmt.Errorf("record %s has version %d but contains version %d; they must be equal and at most %d", r.Key, r.Version.Major, version, uint64(replica.MaxVersion))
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

// tokenType is the replica.Description.Type of tokens.
const tokenType = "token"

func (a Sealed) describe() replica.Description {
	verb := map[bool]string{false: "set by ", true: "deleted by "}
	if t := a.Token; t != nil {
		role, _ := t.Permissions()
		return replica.Description{Type: tokenType, Name: string(t.Name), Detail: string(role) + " role, " + verb[t.Deleted] + api.DescribeCaller(t.By)}
	}
	return replica.Description{Type: "secret", Name: string(a.Secret.Name), Detail: verb[a.Secret.Deleted] + api.DescribeCaller(a.Secret.By)}
}

// revoke returns the deletion of a token or secret. See replica.Spec.Revoke.
func (a Sealed) revoke(author cluster.NodeID) (cluster.Draft, bool) {
	var key string
	if a.Token != nil {
		t := *a.Token
		t.Version, t.By, t.Author, t.Deleted = t.Version+1, "discard", string(author), true
		a.Token, key = &t, TokenPrefix+string(t.Name)
	} else {
		s := *a.Secret
		s.Version, s.By, s.Author, s.Deleted, s.Box = s.Version+1, "discard", string(author), true, nil
		s.Previous, s.Seen = nil, nil
		a.Secret, key = &s, SecretPrefix+string(s.Name)
	}
	body, version, err := a.Encode()
	return cluster.Draft{Key: key, Version: cluster.Version{Major: version}, Body: body}, err == nil
}

func declare(s *replica.Set) *replica.Table[Sealed] {
	return replica.Declare(s, replica.Spec[Sealed]{
		Records:  cluster.RecordType[Sealed]{Kind: "secret", Parse: parseSealed, Displaces: Sealed.displaces, MaxKeys: 4096},
		Policy:   replica.Policy{File: SecretFile},
		Describe: Sealed.describe,
		Revoke:   func(a Sealed) (cluster.Draft, bool) { return a.revoke(s.ID()) },
		Encrypted: func(s Sealed) secret.Box {
			if s.Secret == nil {
				return nil
			}
			return s.Secret.Box
		},
	})
}
