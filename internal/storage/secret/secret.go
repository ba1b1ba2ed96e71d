package secret

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Limits of a secret.
const (
	MaxClear   = 24 << 10 // bytes before encryption: enough for a certificate chain with its key
	maxEncoded = 48 << 10
	maxText    = 128 // bytes of By and Author
)

// Secret is one version of an encrypted value. It never changes.
type Secret struct {
	Name    Name      `json:"name"`
	Version uint64    `json:"version"` // from 1
	Box     Box       `json:"box,omitempty"`
	Created time.Time `json:"created"`
	By      string    `json:"by"`     // the token, or "socket"
	Author  string    `json:"author"` // the node that wrote it; the receiver compares it with the record's author
	Deleted bool      `json:"deleted,omitempty"`
	// Previous is the replaced value, encrypted as Version-1.
	Previous Box `json:"previous,omitzero"`
	// Seen covers the versions that this one replaces. If it is empty, as in the records of
	// earlier releases, it covers all lower versions.
	Seen Seen `json:"seen,omitempty"`
}

// Origin records the author and creation time of a version.
type Origin struct {
	Version uint64
	At      time.Time
	By      string
	Author  string
	Seen    Seen
}

// Delete returns the version that marks a secret as deleted. It is kept, so
// that no older one comes back.
func Delete(name Name, o Origin) Secret {
	return Secret{Name: name, Version: o.Version, Created: o.At.UTC(), By: o.By, Author: o.Author, Seen: o.Seen, Deleted: true}
}

// Displaces reports whether s supersedes o. The higher version wins, and the greater
// author breaks a tie.
func (s Secret) Displaces(o Secret) bool {
	return displaces(cmp.Or(cmp.Compare(s.Version, o.Version), cmp.Compare(s.Author, o.Author)), s, o)
}

// Validate reports what is wrong with a secret, without quoting its value.
func (s Secret) Validate() error {
	_, nameErr := ParseName(string(s.Name))
	return errors.Join(nameErr, checkOrigin(s.Version, s.By, s.Author, s.Created), s.checkBox())
}

func (s Secret) checkBox() error {
	switch {
	case s.Deleted && len(s.Box) != 0:
		return fmt.Errorf("a deleted secret must be empty, but has %d encrypted bytes", len(s.Box))
	case !s.Deleted && (len(s.Box) < boxOverhead || len(s.Box) > boxOverhead+MaxClear):
		return fmt.Errorf("the encrypted secret is %d bytes long; must be between %d and %d", len(s.Box), boxOverhead, boxOverhead+MaxClear)
	}
	return nil
}

func checkOrigin(version uint64, by, author string, created time.Time) error {
	switch {
	case version == 0:
		return errors.New("version 0: must be at least 1")
	case len(by) > maxText:
		return fmt.Errorf("author's name is %d bytes long; the limit is %d", len(by), maxText)
	case len(author) > maxText:
		return fmt.Errorf("author is %d bytes long; the limit is %d", len(author), maxText)
	case created.Year() < 1970 || created.Year() > 9999:
		return fmt.Errorf("creation year %d: must be between 1970 and 9999", created.Year())
	}
	return nil
}

// Encode writes a secret as the body of a record, JSON with the value
// encrypted.
func (s Secret) Encode() ([]byte, error) { return encode("secret", s) }

// valid is a Secret or a Token.
type valid interface{ Validate() error }

func encode(what string, v valid) ([]byte, error) {
	if err := v.Validate(); err != nil {
		return nil, fmt.Errorf("writing %s: %w", what, err)
	}
	return json.Marshal(v)
}

// Decode reads a secret.
func Decode(b []byte) (Secret, error) {
	var s Secret
	if err := decode("secret", b, &s); err != nil {
		return Secret{}, err
	}
	if s.Deleted {
		s.Box, s.Previous = nil, nil // also if it is present but empty
	}
	return s, nil
}

// decode reads JSON. Unknown fields are from a later version and are ignored.
// The decoder's errors name places and kinds, and never quote a value.
func decode(what string, b []byte, to valid) error {
	if len(b) > maxEncoded {
		return fmt.Errorf("reading %s: %d bytes exceed the limit of %d", what, len(b), maxEncoded)
	}
	err := json.Unmarshal(b, to)
	if err == nil {
		err = to.Validate()
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", what, err)
	}
	return nil
}

// displaces reports whether the first of two values is the later version,
// according to order. If an author gives two values the same version, the one
// whose JSON is greater wins, on every node.
func displaces[V any](order int, first, second V) bool {
	if order != 0 {
		return order > 0
	}
	x, xErr := json.Marshal(first)
	y, yErr := json.Marshal(second)
	return xErr == nil && yErr == nil && bytes.Compare(x, y) > 0
}

// Name is the name of a secret in plans, or of a token.
type Name string

// maxName is the most characters of a name.
const maxName = 64

// ParseName reads a name: 1 to 64 letters, digits, dots, dashes and
// underscores, the first of them a letter or a digit.
func ParseName(s string) (Name, error) {
	odd := func(r rune) bool { return !alphanumeric(r) && r != '.' && r != '-' && r != '_' }
	if s == "" || len(s) > maxName || !alphanumeric(rune(s[0])) || strings.ContainsFunc(s, odd) {
		return "", fmt.Errorf("name %.80q: must be 1 to %d letters, digits, dots, dashes and underscores, and begin with a letter or a digit", s, maxName)
	}
	return Name(s), nil
}

func alphanumeric(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
}
