package jwt

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// maxTokenBytes limits a token, both before and after decryption.
const maxTokenBytes = 32 << 10

const algorithmNone = "none"

// Token is a parsed token. It is immutable once Verify has returned it.
type Token struct {
	Text    string // in compact form, after decryption
	Issuer  string
	Subject string

	claims             Claims
	expires, notBefore *time.Time // nil if the claim is missing
	algorithm, keyID   string
	signer, decrypter  fingerprint // the keys that have verified and decrypted it
}

// Claim returns the elements of a claim that is an array, or else its only value. Values other
// than strings are in JSON. The result is empty if the claim is missing or null, and must not
// be modified.
func (t *Token) Claim(name string) []string { return t.claims[name] }

// Claims returns all claims. The result must not be modified.
func (t *Token) Claims() Claims { return t.claims }

// Expires returns the expiration time, or the zero time if there is none.
func (t *Token) Expires() time.Time {
	if t.expires == nil {
		return time.Time{}
	}
	return *t.expires
}

// ClaimedIssuer returns the issuer that an unverified token names, or "" if it is malformed.
func ClaimedIssuer(text string) string {
	t, _, err := parse(text, nil)
	if err != nil {
		return ""
	}
	return t.Issuer
}

// parse decrypts a token if necessary, and parses it without verifying the signature.
// The caller must limit the size of text.
// The RS, PS, ES and HS algorithms are each accepted with 256, 384 or 512 bits.
func parse(text string, decryptionKeys []Key) (t *Token, signed *jose.JSONWebSignature, err error) {
	t = &Token{Text: text}
	if strings.Count(text, ".") == 4 {
		if t.Text, t.decrypter, err = decrypt(text, decryptionKeys); err != nil {
			return nil, nil, err
		}
	}
	if len(t.Text) > max(maxTokenBytes, len(text)) || !isCanonical(t.Text) {
		return nil, nil, ErrMalformed
	}
	signed, err = jose.ParseSignedCompact(t.Text, []jose.SignatureAlgorithm{
		jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512,
		jose.EdDSA, jose.HS256, jose.HS384, jose.HS512, algorithmNone,
	})
	if err != nil {
		return nil, nil, ErrMalformed
	}
	header := &signed.Signatures[0].Header
	t.algorithm, t.keyID = header.Algorithm, header.KeyID
	return t, signed, t.parseClaims(signed.UnsafePayloadWithoutVerification())
}

// isCanonical reports whether no part of a token has line breaks or non-zero padding bits.
// Decoders ignore both, so a client could otherwise present one token in many spellings.
func isCanonical(text string) bool {
	strict := base64.RawURLEncoding.Strict()
	for part := range strings.SplitSeq(text, ".") {
		if _, err := strict.DecodeString(part[len(part)-len(part)%4:]); err != nil {
			return false
		}
	}
	return !strings.ContainsAny(text, "\r\n")
}

// decrypt returns the token inside an encrypted one. RSA1_5 and PBES2 are not accepted,
// because the former is open to padding oracles and the latter lets the client choose the cost.
// The content can be encrypted with AES-CBC-HMAC or AES-GCM.
func decrypt(text string, keys []Key) (string, fingerprint, error) {
	encrypted, err := jose.ParseEncryptedCompact(text,
		[]jose.KeyAlgorithm{
			jose.DIRECT, jose.A128KW, jose.A192KW, jose.A256KW, jose.RSA_OAEP, jose.RSA_OAEP_256,
			jose.ECDH_ES, jose.ECDH_ES_A128KW, jose.ECDH_ES_A192KW, jose.ECDH_ES_A256KW,
		},
		[]jose.ContentEncryption{jose.A128CBC_HS256, jose.A192CBC_HS384, jose.A256CBC_HS512, jose.A128GCM, jose.A192GCM, jose.A256GCM})
	if err != nil {
		return "", fingerprint{}, ErrMalformed
	}
	for i := range keys {
		plain, err := encrypted.Decrypt(keys[i].material)
		if err != nil {
			continue
		}
		if json.Valid(plain) { // bare claims are treated as an unsigned token
			encode := base64.RawURLEncoding.EncodeToString
			return encode([]byte(`{"alg":"none"}`)) + "." + encode(plain) + ".", keys[i].fingerprint, nil
		}
		return string(plain), keys[i].fingerprint, nil
	}
	return "", fingerprint{}, ErrDecryption
}

func (t *Token) parseClaims(payload []byte) error {
	claims := decodeObject(payload)
	if t.claims = claimsOf(claims); claims == nil {
		return ErrMalformed
	}
	issuer, _ := claims["iss"].(string)
	t.Issuer = canonicalIssuer(issuer)
	if subject := t.claims["sub"]; len(subject) == 1 {
		t.Subject = subject[0]
	}
	var err error
	if t.expires, err = numericDate(claims["exp"]); err != nil {
		return err
	}
	t.notBefore, err = numericDate(claims["nbf"])
	return err
}

// numericDate converts seconds since 1970 (RFC 7519 §2). It returns nil for a missing claim.
func numericDate(claim any) (*time.Time, error) {
	if claim == nil {
		return nil, nil
	}
	number, _ := claim.(json.Number)
	seconds, err := number.Float64()
	if err != nil || math.Abs(seconds) > 1e15 {
		return nil, ErrMalformed
	}
	return new(time.UnixMilli(int64(seconds * 1000))), nil
}

func (t *Token) checkLifetime(r *Rules, now time.Time) error {
	switch {
	case t.expires == nil && !r.AllowNoExpiration:
		return ErrNoExpiration
	case t.expires != nil && !now.Before(t.expires.Add(r.ClockSkew)):
		return ErrExpired
	case t.notBefore != nil && now.Before(t.notBefore.Add(-r.ClockSkew)):
		return ErrNotYetValid
	}
	return nil
}
