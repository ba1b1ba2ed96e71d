package secret

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

// Role determines the permissions of a token.
type Role string

// The roles. Each includes the permissions of the previous one, except for
// RecordWriter, which is separate.
const (
	RecordWriter Role = "record"   // set and delete TXT records
	Viewer       Role = "viewer"   // read
	Operator     Role = "operator" // switch, drill
	Admin        Role = "admin"    // change the plan, secrets, keys and tokens
)

// ParseRole reads a role.
func ParseRole(s string) (Role, error) {
	switch r := Role(s); r {
	case Viewer, Operator, Admin, RecordWriter:
		return r, nil
	}
	return "", fmt.Errorf("role %.40q: must be viewer, operator, admin or record", s)
}

// Token is one version of a token's record. It has only the SHA-256 of the
// clear text.
type Token struct {
	Name    Name      `json:"name"`
	Role    Role      `json:"role"`
	Names   []string  `json:"names,omitempty"` // dnswire.Patterns for the names that a RecordWriter may set; empty allows all
	Limit   *Limit    `json:"limit,omitempty"` // set by LimitTo
	Hash    Hash      `json:"hash"`
	Version uint64    `json:"version"` // from 1
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // the zero time: never
	By      string    `json:"by"`
	Author  string    `json:"author"` // the node that wrote it; the receiver compares it with the record's author
	Deleted bool      `json:"deleted,omitempty"`
}

// Limit restricts a token to some profiles.
type Limit struct {
	Role      Role     `json:"role"` // takes precedence over Token.Role
	Profiles  []string `json:"profiles"`
	Addresses []string `json:"addresses,omitempty"` // patterns for the destinations that the token may add
}

// LimitTo restricts a new token, which must have its role and hash, to some profiles.
// The stored record is that of a viewer token whose hash matches no text, so code that ignores
// Limit grants nothing.
func (t *Token) LimitTo(profiles, addresses []string) {
	t.Limit = &Limit{Role: t.Role, Profiles: profiles, Addresses: addresses}
	t.Role, t.Hash = Viewer, limitedHash(t.Hash)
}

func limitedHash(h Hash) Hash { return Derive(h[:], "meridian limited token", 0) }

// Permissions returns the effective role, and the profiles if the token is limited.
func (t Token) Permissions() (Role, []string) {
	if t.Limit != nil {
		return t.Limit.Role, t.Limit.Profiles
	}
	return t.Role, nil
}

// AllowedAddresses returns the address patterns of a limited token.
func (t Token) AllowedAddresses() []string {
	if t.Limit == nil {
		return nil
	}
	return t.Limit.Addresses
}

func (l *Limit) validate() error {
	if l == nil {
		return nil
	}
	if len(l.Profiles) == 0 || slices.ContainsFunc(l.Profiles, func(p string) bool { return p == "" || strings.Contains(p, " ") }) {
		return fmt.Errorf("profiles %.80q: must be one or more profile names", l.Profiles)
	}
	_, err := ParseRole(string(l.Role))
	return err
}

// Live reports whether the token is valid at a time.
func (t Token) Live(now time.Time) bool {
	return !t.Deleted && (t.Expires.IsZero() || now.Before(t.Expires))
}

// Displaces reports whether t makes o superfluous, as Secret.Displaces does. A
// deletion is a version like any other.
func (t Token) Displaces(o Token) bool {
	return displaces(cmp.Or(cmp.Compare(t.Version, o.Version), cmp.Compare(t.Author, o.Author)), t, o)
}

// Validate reports what is wrong with a token.
func (t Token) Validate() error {
	_, nameErr := ParseName(string(t.Name))
	_, roleErr := ParseRole(string(t.Role))
	var expiryErr error
	if !t.Expires.IsZero() && t.Expires.Before(t.Created) {
		expiryErr = fmt.Errorf("token expiry %s: must be after its creation time, %s", t.Expires.Format(time.RFC3339), t.Created.Format(time.RFC3339))
	}
	return errors.Join(nameErr, roleErr, expiryErr, t.Limit.validate(), checkOrigin(t.Version, t.By, t.Author, t.Created))
}

// Encode writes a token as the body of a record.
func (t Token) Encode() ([]byte, error) { return encode("token", t) }

// DecodeToken reads a token.
func DecodeToken(b []byte) (Token, error) {
	var t Token
	if err := decode("token", b, &t); err != nil {
		return Token{}, err
	}
	return t, nil
}

// tokenPrefix marks tokens, for people and for secret scanners.
const tokenPrefix = "mrd_"

// Parts of a token's clear text: the random bytes, then their CRC-32.
const (
	tokenRandom = 32
	tokenSum    = 4
)

// ErrBadToken is returned for a mistyped or truncated token.
var ErrBadToken = errors.New("malformed token: a token is mrd_ followed by 58 characters; check that it was copied completely")

// Hash is the SHA-256 of a token's clear text. That text has 256 random bits,
// so that a slow hash would add nothing.
type Hash [sha256.Size]byte

// MarshalText writes the hash in hexadecimal.
func (h Hash) MarshalText() ([]byte, error) { return []byte(hex.EncodeToString(h[:])), nil }

// UnmarshalText reads what MarshalText writes.
func (h *Hash) UnmarshalText(b []byte) error {
	raw, err := hex.DecodeString(string(b))
	if err != nil || len(raw) != len(h) {
		return fmt.Errorf("hash has %d characters; must be %d hexadecimal digits", len(b), 2*len(h))
	}
	copy(h[:], raw)
	return nil
}

// NewToken makes the clear text of a token, which is shown once, and its hash,
// which is kept.
func NewToken() (clear string, hash Hash) {
	raw := make([]byte, tokenRandom, tokenRandom+tokenSum)
	_, _ = rand.Read(raw) // never fails
	raw = binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw))
	clear = tokenPrefix + strings.ToLower(tokenText().EncodeToString(raw))
	return clear, sha256.Sum256([]byte(clear))
}

func tokenText() *base32.Encoding { return base32.StdEncoding.WithPadding(base32.NoPadding) }

// HashOf returns the hash of a token's clear text. It fails with ErrBadToken,
// quoting nothing, where the text's own checksum is wrong.
func HashOf(clear string) (Hash, error) {
	text, ok := strings.CutPrefix(clear, tokenPrefix)
	if !ok || len(text) != tokenText().EncodedLen(tokenRandom+tokenSum) || text != strings.ToLower(text) {
		return Hash{}, ErrBadToken
	}
	raw, err := tokenText().DecodeString(strings.ToUpper(text))
	if err != nil || len(raw) != tokenRandom+tokenSum || // the decoder ignores line ends
		binary.BigEndian.Uint32(raw[tokenRandom:]) != crc32.ChecksumIEEE(raw[:tokenRandom]) {
		return Hash{}, ErrBadToken
	}
	return sha256.Sum256([]byte(clear)), nil
}

// Errors of tokens that are not accepted.
var (
	ErrUnknownToken = errors.New("unknown token")
	ErrExpired      = errors.New("token has expired")
)

// Tokens is a set of tokens to look up in. It does not change.
type Tokens struct{ list []Token }

// NewTokens makes a set. Deleted tokens are left out.
func NewTokens(list []Token) Tokens {
	list = slices.Clone(list)
	return Tokens{list: slices.DeleteFunc(list, func(t Token) bool { return t.Deleted })}
}

// Len returns the number of tokens.
func (t Tokens) Len() int { return len(t.list) }

// Lookup returns the token of a clear text. It fails with ErrBadToken,
// ErrUnknownToken or ErrExpired. It compares with every token, in a time that
// does not depend on which one matches.
func (t Tokens) Lookup(clear string, now time.Time) (Token, error) {
	hash, err := HashOf(clear)
	if err != nil {
		return Token{}, err
	}
	at, limited := -1, limitedHash(hash)
	for i := range t.list {
		want := hash
		if t.list[i].Limit != nil {
			want = limited
		}
		same := subtle.ConstantTimeCompare(t.list[i].Hash[:], want[:])
		at = subtle.ConstantTimeSelect(same, i, at)
	}
	if at < 0 {
		return Token{}, ErrUnknownToken
	}
	if found := t.list[at]; !found.Live(now) {
		return Token{}, fmt.Errorf("%w: %.80q on %s", ErrExpired, found.Name, found.Expires.Format(time.RFC3339))
	}
	return t.list[at], nil
}
