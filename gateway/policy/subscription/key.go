package subscription

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"iter"
	"net/url"
	"strings"
)

// The header and the query parameter that carry a key, unless an API renames them.
const (
	DefaultHeader = "Ocp-Apim-Subscription-Key"
	DefaultQuery  = "subscription-key"
)

// Limits on the length of a key. The hash is fast and unsalted, so a short key could be
// recovered from it.
const (
	minKey = 16
	maxKey = 256
)

// NewKey returns 128 random bits as 32 hexadecimal digits.
func NewKey() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // rand.Read never returns an error
	return hex.EncodeToString(b[:])
}

// CheckKey validates a key that an operator supplies. The error does not quote the key.
func CheckKey(key string) error {
	if len(key) < minKey || len(key) > maxKey {
		return fmt.Errorf("the key has %d bytes, but must have between %d and %d", len(key), minKey, maxKey)
	}
	if at := strings.IndexFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }); at >= 0 {
		return fmt.Errorf("character %d of the key is not allowed; use printable ASCII without spaces", at+1)
	}
	return nil
}

// Hash is the SHA-256 hash of a key, in base64.
type Hash string

// hashLength is the length of a Hash.
const hashLength = (sha256.Size*8 + 5) / 6

// HashOf returns the hash of a key.
func HashOf(key string) Hash {
	text := hashText(key)
	return Hash(text[:])
}

func hashText(key string) (text [hashLength]byte) {
	var buf [maxKey]byte // avoids an allocation
	sum := sha256.Sum256(append(buf[:0], key...))
	base64.RawURLEncoding.Encode(text[:], sum[:])
	return text
}

// InQuery yields each value of a query parameter, both decoded and as it was sent. The
// name is case-insensitive.
func InQuery(rawQuery, name string) iter.Seq2[string, string] {
	return func(yield func(key, raw string) bool) {
		for pair := range strings.SplitSeq(rawQuery, "&") {
			n, raw, _ := strings.Cut(pair, "=")
			if raw != "" && strings.EqualFold(unescape(n), name) && !yield(unescape(raw), raw) {
				return
			}
		}
	}
}

// unescape keeps plus signs, because a key may contain them but cannot contain spaces.
func unescape(s string) string {
	if decoded, err := url.PathUnescape(s); err == nil {
		return decoded
	}
	return s
}
