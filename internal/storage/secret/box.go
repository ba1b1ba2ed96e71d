package secret

import (
	"cmp"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"golang.org/x/crypto/chacha20poly1305"
)

// KeySize is the length of a secrets key in bytes.
const KeySize = 32

// keyIDSize is the length of a KeyID before it is written out.
const keyIDSize = 8

// KeyID identifies a secrets key without revealing anything of it: 16
// hexadecimal digits.
type KeyID string

// Key encrypts secrets.
type Key struct {
	id    [keyIDSize]byte
	seal  cipher.AEAD
	print [sha256.Size]byte // of fingerprints
}

// NewKey makes the key of 32 random bytes.
func NewKey(raw []byte) (*Key, error) {
	if len(raw) != KeySize {
		return nil, fmt.Errorf("the secrets key is %d bytes long; must be %d", len(raw), KeySize)
	}
	sealing := Derive(raw, "meridian secrets seal", 0)
	aead, err := chacha20poly1305.NewX(sealing[:])
	if err != nil {
		return nil, fmt.Errorf("creating secrets key: %w", err)
	}
	k := &Key{seal: aead, print: Derive(raw, "meridian secrets fingerprint", 0)}
	id := Derive(raw, "meridian secrets id", 0)
	copy(k.id[:], id[:])
	return k, nil
}

// ID returns the key's id.
func (k *Key) ID() KeyID { return KeyID(hex.EncodeToString(k.id[:])) }

// Fingerprint returns 16 hexadecimal digits that are equal for equal values of
// one name under one key, and reveal nothing without the key.
func (k *Key) Fingerprint(name Name, clear []byte) string {
	text := append([]byte{byte(len(name))}, name...)
	sum := mac(k.print[:], append(text, clear...))
	return hex.EncodeToString(sum[:8])
}

// Derive returns the key for a purpose, such as "dns cookies", by HKDF with
// SHA-256 and no salt (RFC 5869; 32 bytes are one block of its expansion). A
// higher generation is another key of the same purpose.
func Derive(clusterKey []byte, purpose string, generation uint32) [32]byte {
	info := binary.BigEndian.AppendUint32([]byte(purpose+"\x00"), generation)
	extracted := mac(make([]byte, sha256.Size), clusterKey)
	return mac(extracted[:], append(info, 1))
}

func mac(key, data []byte) (out [sha256.Size]byte) {
	h := hmac.New(sha256.New, key)
	h.Write(data)
	h.Sum(out[:0])
	return out
}

// Box is an encrypted value: the id of the key, a nonce of 24 bytes, and the
// value encrypted with XChaCha20-Poly1305. Name and version are authenticated
// with it, so that boxes cannot be exchanged for one another.
type Box []byte

// boxOverhead is how much longer a box is than its value.
const boxOverhead = keyIDSize + chacha20poly1305.NonceSizeX + chacha20poly1305.Overhead

// Errors of boxes that cannot be decrypted.
var (
	ErrOtherKey = errors.New("encrypted with a different secrets key")
	ErrDamaged  = errors.New("the encrypted value is corrupt, or belongs to a different name or version")
	ErrDeleted  = errors.New("secret is deleted")
)

// Key returns the id of the key that encrypted a box.
func (b Box) Key() KeyID {
	if len(b) < keyIDSize {
		return ""
	}
	return KeyID(hex.EncodeToString(b[:keyIDSize]))
}

// Seal encrypts a value as a version of a secret.
func (k *Key) Seal(name Name, clear []byte, o Origin) (Secret, error) {
	s := Secret{Name: name, Version: o.Version, Created: o.At.UTC(), By: o.By, Author: o.Author, Seen: o.Seen}
	if len(clear) > MaxClear {
		return Secret{}, fmt.Errorf("secret %.80q is %d bytes long; the limit is %d", name, len(clear), MaxClear)
	}
	s.Box = make(Box, keyIDSize+chacha20poly1305.NonceSizeX, boxOverhead+len(clear))
	copy(s.Box, k.id[:])
	nonce := s.Box[keyIDSize:]
	_, _ = rand.Read(nonce) // never fails
	s.Box = k.seal.Seal(s.Box, nonce, clear, s.bound())
	if err := s.Validate(); err != nil {
		return Secret{}, fmt.Errorf("encrypting secret: %w", err)
	}
	return s, nil
}

// bound is the data that is authenticated with a box.
func (s Secret) bound() []byte {
	b := append([]byte("meridian secret\x00"), byte(len(s.Name)))
	b = append(b, s.Name...)
	return binary.BigEndian.AppendUint64(b, s.Version)
}

// Open decrypts the value of a secret. It fails with ErrOtherKey, ErrDamaged or
// ErrDeleted.
func (k *Key) Open(s Secret) ([]byte, error) {
	clear, err := k.open(s)
	if err != nil {
		return nil, fmt.Errorf("decrypting secret %.80q version %d: %w", s.Name, s.Version, err)
	}
	return clear, nil
}

func (k *Key) open(s Secret) ([]byte, error) {
	switch {
	case s.Deleted:
		return nil, ErrDeleted
	case len(s.Box) < boxOverhead:
		return nil, ErrDamaged
	case s.Box.Key() != k.ID():
		return nil, fmt.Errorf("%w: %s instead of %s", ErrOtherKey, s.Box.Key(), k.ID())
	}
	nonce, sealed := s.Box[keyIDSize:keyIDSize+chacha20poly1305.NonceSizeX], s.Box[keyIDSize+chacha20poly1305.NonceSizeX:]
	clear, err := k.seal.Open(nil, nonce, sealed, s.bound())
	if err != nil {
		return nil, ErrDamaged
	}
	return clear, nil
}

// Ring holds a node's secrets keys: the current one, which encrypts, and older
// ones, which only decrypt.
type Ring struct{ keys []*Key }

// NewRing makes a ring.
func NewRing(current *Key, old ...*Key) Ring {
	return Ring{keys: append([]*Key{current}, old...)}
}

// Current returns the key that encrypts.
func (r Ring) Current() *Key { return r.keys[0] }

// Open decrypts the value of a secret with the key that encrypted it.
func (r Ring) Open(s Secret) ([]byte, error) {
	return cmp.Or(r.Key(s.Box.Key()), r.Current()).Open(s)
}

// OpenPrevious decrypts the value that s has replaced.
func (r Ring) OpenPrevious(s Secret) ([]byte, error) {
	s.Version, s.Box = s.Version-1, s.Previous
	return r.Open(s)
}

// Replace is like Key.Seal, but keeps the value of old for an undo if both fit into a record.
func (r Ring) Replace(old Secret, name Name, clear []byte, o Origin) (Secret, error) {
	const maxBoth = 32 << 10   // leaves room in maxEncoded for base64 and the other fields
	previous, _ := r.Open(old) // a missing, deleted or unreadable value is not kept
	if hmac.Equal(previous, clear) {
		previous, _ = r.OpenPrevious(old)
	}
	s, err := r.Current().Seal(name, clear, o)
	if err != nil || len(previous) == 0 || len(previous)+len(clear) > maxBoth {
		return s, err
	}
	o.Version--
	old, err = r.Current().Seal(name, previous, o)
	s.Previous = old.Box
	return s, err
}

// Key returns the key with an ID, or nil if the ring does not have it.
func (r Ring) Key(id KeyID) *Key {
	for _, k := range r.keys {
		if k.ID() == id {
			return k
		}
	}
	return nil
}

// IDs lists the IDs of all keys.
func (r Ring) IDs() (ids []KeyID) {
	for _, k := range r.keys {
		ids = append(ids, k.ID())
	}
	return ids
}
