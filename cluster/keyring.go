package cluster

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/memberlist"
)

// Errors of a KeyRing.
var (
	ErrBadKey     = errors.New("a gossip key must be 16, 24 or 32 bytes long")
	ErrUnknownKey = errors.New("no such gossip key")
	ErrKeyInUse   = errors.New("gossip key in use")
	ErrManyKeys   = errors.New("too many gossip keys")
)

// KeyRing holds the gossip keys. A rotation has three steps: add the new key, make it
// the primary key, and remove the old key. Before each step, the caller must check that
// every registered node has completed the previous one.
type KeyRing struct {
	mu   sync.Mutex                  // serializes changes
	keys atomic.Pointer[[]gossipKey] // never empty; the first key is used for encryption

	// library is memberlist's key ring, which encrypts outgoing messages. Keys need not be removed
	// from it, because incoming messages are first checked against the keys field (see guard). A
	// message that uses a removed key therefore never reaches memberlist.
	library *memberlist.Keyring
}

// gossipKey is a key with its fingerprint and cipher.
type gossipKey struct {
	fingerprint string
	key         []byte
	derived     []byte // for purposes other than gossip
	aead        cipher.AEAD
}

func checkKey(key []byte) error {
	if n := len(key); n != 16 && n != 24 && n != 32 {
		return fmt.Errorf("%w, got %d", ErrBadKey, n)
	}
	return nil
}

// Fingerprint names a gossip key without revealing it: 16 hexadecimal digits.
func Fingerprint(key []byte) string {
	sum := sha256.Sum256(append([]byte("meridian gossip key\x00"), key...))
	return hex.EncodeToString(sum[:8])
}

func newGossipKey(key []byte) (gossipKey, error) {
	if err := checkKey(key); err != nil {
		return gossipKey{}, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return gossipKey{}, fmt.Errorf("creating cipher: %w", err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return gossipKey{}, fmt.Errorf("creating cipher: %w", err)
	}
	derived, err := hkdf.Key(sha256.New, key, nil, "meridian signatures", sha256.Size)
	return gossipKey{fingerprint: Fingerprint(key), key: slices.Clone(key), derived: derived, aead: aead}, err
}

func newKeyRing(keys [][]byte) (*KeyRing, error) {
	r := &KeyRing{}
	r.keys.Store(&[]gossipKey{})
	library, err := memberlist.NewKeyring(nil, slices.Clone(keys[0]))
	if err != nil {
		return nil, fmt.Errorf("creating key ring: %w", err)
	}
	r.library = library
	for _, key := range keys {
		if _, err := r.AddKey(key); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// Fingerprints returns the fingerprints of all keys, the one in use first.
func (r *KeyRing) Fingerprints() []string {
	var out []string
	for _, s := range *r.keys.Load() {
		out = append(out, s.fingerprint)
	}
	return out
}

// Derived returns a signing key for each gossip key, in the order of Fingerprints.
func (r *KeyRing) Derived() (out [][]byte) {
	for _, s := range *r.keys.Load() {
		out = append(out, s.derived)
	}
	return out
}

// AddKey installs a key for decryption and returns its fingerprint.
func (r *KeyRing) AddKey(key []byte) (string, error) {
	s, err := newGossipKey(key)
	if err != nil {
		return "", err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	old := *r.keys.Load()
	if find(old, s.fingerprint) >= 0 {
		return s.fingerprint, nil
	}
	if len(old) >= maxKeys {
		return "", fmt.Errorf("adding gossip key: %w: %d are installed and the limit is %d", ErrManyKeys, len(old), maxKeys)
	}
	if err := r.library.AddKey(s.key); err != nil {
		return "", fmt.Errorf("adding gossip key: %w", err)
	}
	r.keys.Store(new(append(slices.Clone(old), s)))
	return s.fingerprint, nil
}

// UseKey selects the key that encrypts outgoing messages.
func (r *KeyRing) UseKey(fingerprint string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := slices.Clone(*r.keys.Load())
	i := find(keys, fingerprint)
	if i < 0 {
		return fmt.Errorf("using gossip key %.20q: %w", fingerprint, ErrUnknownKey)
	}
	s := keys[i]
	if err := r.library.UseKey(s.key); err != nil {
		return fmt.Errorf("using gossip key %s: %w", fingerprint, err)
	}
	r.keys.Store(new(slices.Insert(slices.Delete(keys, i, i+1), 0, s)))
	return nil
}

// RemoveKey stops accepting a key. The key that is used for encryption cannot be removed.
func (r *KeyRing) RemoveKey(fingerprint string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := slices.Clone(*r.keys.Load())
	switch i := find(keys, fingerprint); {
	case i < 0:
		return fmt.Errorf("removing gossip key %.20q: %w", fingerprint, ErrUnknownKey)
	case i == 0:
		return fmt.Errorf("removing gossip key %s: %w", fingerprint, ErrKeyInUse)
	default:
		r.keys.Store(new(slices.Delete(keys, i, i+1)))
	}
	return nil
}

func find(keys []gossipKey, fingerprint string) int {
	return slices.IndexFunc(keys, func(s gossipKey) bool { return s.fingerprint == fingerprint })
}
