package cluster

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// Kind names a replicated State, such as "intent".
type Kind string

// Limits of a record.
const (
	MaxRecord = 64 << 10 // encoded size in bytes, including the signature
	maxKey    = 255
	maxKind   = 32
)

// Record is an immutable, signed value written by a node. It is updated by writing a newer record.
type Record struct {
	Kind    Kind
	Key     string // the record's subject; 1 to 255 bytes
	Version Version
	Author  ed25519.PublicKey
	Body    []byte

	// Age is the time since the record was written, measured by the monotonic clocks of the nodes
	// that relayed it. It is not signed. It never decreases unless it is an estimate.
	Age time.Duration
	// Estimated is set if Age includes a node's downtime, which only a system clock can
	// measure. See age.go.
	Estimated bool
	// Renewed is the Age that the record had when its author last renewed it, or 0.
	Renewed time.Duration
}

// Version orders the records that one node writes under one key. For example, Major may be a boot
// count and Minor a sequence number.
type Version struct{ Major, Minor uint64 }

// Less reports whether v is older than o.
func (v Version) Less(o Version) bool {
	return v.Major < o.Major || v.Major == o.Major && v.Minor < o.Minor
}

// Errors of received records.
var (
	ErrMalformed    = errors.New("malformed record")
	ErrBadSignature = errors.New("bad signature")
	ErrUntrusted    = errors.New("author not trusted")
)

// recordFormat is the encoding version, stored in a record's first byte.
const recordFormat = 1

// seal encodes a record and appends its signature. The signature also covers the cluster label, so
// the record is invalid in other clusters.
func (i *Identity) seal(label string, r *Record) ([]byte, error) {
	r.Author = i.Public()
	if err := r.check(); err != nil {
		return nil, err
	}
	raw := r.append(nil)
	if len(raw)+ed25519.SignatureSize > MaxRecord {
		return nil, fmt.Errorf("record %s/%.60q is %d bytes long; the limit is %d", r.Kind, r.Key, len(raw)+ed25519.SignatureSize, MaxRecord)
	}
	return append(raw, ed25519.Sign(i.key, signed(label, raw))...), nil
}

func (r *Record) check() error {
	if r.Kind == "" || len(r.Kind) > maxKind || r.Key == "" || len(r.Key) > maxKey {
		return fmt.Errorf("record %.40q/%.60q: %w: the kind must be 1 to %d bytes long and the key 1 to %d", r.Kind, r.Key, ErrMalformed, maxKind, maxKey)
	}
	return nil
}

// append writes everything but the signature.
func (r *Record) append(b []byte) []byte {
	b = append(b, recordFormat, byte(len(r.Kind)))
	b = append(b, r.Kind...)
	b = append(b, byte(len(r.Key)))
	b = append(b, r.Key...)
	b = binary.BigEndian.AppendUint64(b, r.Version.Major)
	b = binary.BigEndian.AppendUint64(b, r.Version.Minor)
	b = append(b, r.Author...)
	return append(b, r.Body...)
}

// signed returns the bytes that the signature covers.
func signed(label string, raw []byte) []byte {
	b := append([]byte("meridian record\x00"), byte(len(label)))
	b = append(b, label...)
	return append(b, raw...)
}

// open reads a record and verifies its signature. The record shares raw's
// memory.
func open(label string, raw []byte) (Record, error) {
	r, err := parseRecord(raw)
	if err != nil {
		return Record{}, err
	}
	end := len(raw) - ed25519.SignatureSize
	if !ed25519.Verify(r.Author, signed(label, raw[:end]), raw[end:]) {
		return Record{}, fmt.Errorf("record %s/%.60q of node %s: %w", r.Kind, r.Key, IDOf(r.Author), ErrBadSignature)
	}
	return r, nil
}

func parseRecord(raw []byte) (r Record, err error) {
	if len(raw) > MaxRecord {
		return r, fmt.Errorf("record of %d bytes: %w: the limit is %d", len(raw), ErrMalformed, MaxRecord)
	}
	if len(raw) < 1 || raw[0] != recordFormat {
		return r, fmt.Errorf("record of %d bytes: %w: unknown format", len(raw), ErrMalformed)
	}
	kind, rest, ok := cutText(raw[1:])
	key, rest, okKey := cutText(rest)
	if !ok || !okKey || len(rest) < 16+ed25519.PublicKeySize+ed25519.SignatureSize {
		return r, fmt.Errorf("record of %d bytes: %w: too short", len(raw), ErrMalformed)
	}
	r.Kind, r.Key = Kind(kind), string(key)
	r.Version = Version{binary.BigEndian.Uint64(rest), binary.BigEndian.Uint64(rest[8:])}
	rest = rest[16:]
	r.Author = ed25519.PublicKey(rest[:ed25519.PublicKeySize])
	r.Body = rest[ed25519.PublicKeySize : len(rest)-ed25519.SignatureSize]
	return r, r.check()
}

// cutText splits off a string that is prefixed with a one-byte length.
func cutText(b []byte) (text, rest []byte, ok bool) {
	if len(b) == 0 || int(b[0]) >= len(b) {
		return nil, nil, false
	}
	end := 1 + int(b[0])
	return b[1:end], b[end:], true
}

// RecordType defines how the records of one kind are read and which of them are
// kept.
type RecordType[V any] struct {
	Kind Kind

	// Parse decodes a record whose signature is valid, or returns an error to reject it. The value
	// must not alias the record's memory.
	Parse func(Record) (V, error)

	// Displaces reports whether a supersedes b, which has the same key. It must be a strict partial
	// order. The ledger keeps all records that are not displaced.
	Displaces func(a, b V) bool

	// ByVersion declares that a record displaces all lower versions by the same author. Those
	// are then ignored without the cost of verifying their signatures.
	ByVersion bool

	// Trusted returns an error for authors whose records must be rejected. If it is nil,
	// all authors are trusted.
	Trusted func(ed25519.PublicKey) error

	// Retired reports whether an author has been removed from the cluster, but its records should
	// be kept. It may be nil.
	//
	// Records of a retired author are accepted only from disk and from trusted nodes. They are
	// rejected over gossip, where the author could still send new ones.
	Retired func(ed25519.PublicKey) bool

	// Timed declares that the effect of a record depends on its age, as with an override that
	// expires. Ledger.Import marks the ages of such records as estimates, so that other nodes can
	// correct them.
	Timed bool

	// Lifetime returns how long after its creation a record expires, or 0 if it never does.
	// If Lifetime is nil, no record expires. Expired records are dropped and are not
	// accepted again.
	Lifetime func(V) time.Duration

	MaxKeys   int // maximum number of keys; default 65536
	MaxPerKey int // maximum number of records per key; default 256
	MaxBytes  int // maximum total size; default 64 MiB
}

// Entry is a record with its parsed value.
type Entry[V any] struct {
	Record Record
	Value  V
	raw    []byte
}

// Message returns the record in its wire format, as Ledger.Merge accepts it.
func (e Entry[V]) Message() []byte { return newMessage(e.Record.Age, e.Record.Estimated, e.raw) }
