package jwt

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"strings"
)

// Limits on the size of keys.
const (
	minSecretBytes = 16
	minRSABits     = 1024
	maxRSABits     = 8192
)

// fingerprint identifies the material of a key. The zero value stands for no key.
type fingerprint [sha256.Size]byte

// Key verifies or decrypts tokens.
type Key struct {
	ID string // compared with the kid header of a token; may be empty

	material    any // []byte, a public key or a private key
	fingerprint fingerprint
	algorithm   string // if set, the key verifies only this algorithm
	issuer      string // if set, Microsoft Entra ID restricts the key to this issuer
}

// SymmetricKey parses a secret in Base64. The error does not contain the secret.
func SymmetricKey(text string) (Key, error) {
	secret, err := decodeBase64(text)
	if err != nil || len(secret) < minSecretBytes {
		return Key{}, fmt.Errorf("a symmetric key must be the Base64 encoding of at least %d bytes", minSecretBytes)
	}
	return Key{material: secret, fingerprint: sha256.Sum256(append([]byte("secret:"), secret...))}, nil
}

// RSAKey parses the modulus and exponent of a public key, both in Base64url.
func RSAKey(modulus, exponent string) (Key, error) {
	n, errN := decodeBase64(modulus)
	e, errE := decodeBase64(exponent)
	if errN != nil || errE != nil || len(e) == 0 || len(e) > 4 {
		return Key{}, errors.New("n and e must be the modulus and exponent of an RSA key in Base64url")
	}
	return PublicKey(&rsa.PublicKey{N: new(big.Int).SetBytes(n), E: int(new(big.Int).SetBytes(e).Int64())})
}

// PublicKey returns a Key that verifies signatures with an RSA, ECDSA or Ed25519 key.
func PublicKey(public crypto.PublicKey) (Key, error) {
	if k, ok := public.(*rsa.PublicKey); ok && (k.N.BitLen() < minRSABits || k.N.BitLen() > maxRSABits) {
		return Key{}, fmt.Errorf("the RSA key has %d bits; it must have between %d and %d", k.N.BitLen(), minRSABits, maxRSABits)
	}
	der, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return Key{}, errors.New("the key must be an RSA, ECDSA or Ed25519 public key")
	}
	return Key{material: public, fingerprint: sha256.Sum256(der)}, nil
}

// PrivateKey returns a Key that decrypts tokens.
func PrivateKey(private crypto.PrivateKey) (Key, error) {
	signer, ok := private.(crypto.Signer)
	if !ok {
		return Key{}, errors.New("the key must be an RSA or ECDSA private key")
	}
	k, err := PublicKey(signer.Public())
	k.material = private
	return k, err
}

// decodeBase64 accepts both alphabets of RFC 4648, with or without padding.
func decodeBase64(text string) ([]byte, error) {
	text = strings.TrimRight(strings.TrimSpace(text), "=")
	if strings.ContainsAny(text, "-_") {
		return base64.RawURLEncoding.DecodeString(text)
	}
	return base64.RawStdEncoding.DecodeString(text)
}

// supports reports whether the key may verify an algorithm. The type of the key decides, so
// a token cannot have a public key used as an HMAC secret (RFC 8725 §3.1).
func (k *Key) supports(algorithm string) bool {
	if k.algorithm != "" && k.algorithm != algorithm {
		return false
	}
	switch k.material.(type) {
	case []byte:
		return strings.HasPrefix(algorithm, "HS")
	case *rsa.PublicKey:
		return strings.HasPrefix(algorithm, "RS") || strings.HasPrefix(algorithm, "PS")
	case *ecdsa.PublicKey:
		return strings.HasPrefix(algorithm, "ES")
	case ed25519.PublicKey:
		return algorithm == "EdDSA"
	}
	return false
}

// verificationKey returns the material for go-jose, which rejects HMAC secrets that are
// shorter than the hash although issuers use them. Padding with zeros does not change the
// result, because HMAC does the same (RFC 2104 §2).
func (k *Key) verificationKey() any {
	secret, ok := k.material.([]byte)
	if !ok || len(secret) >= sha256.BlockSize {
		return k.material
	}
	padded := make([]byte, sha256.BlockSize)
	copy(padded, secret)
	return padded
}
