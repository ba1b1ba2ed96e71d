package cluster

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Errors of records that are valid but not accepted.
var (
	ErrFull       = errors.New("ledger full")
	ErrSuperseded = errors.New("a newer record already exists")
)

// Limits of a ledger where its record type sets none.
const (
	defaultMaxKeys   = 65536
	defaultMaxPerKey = 256
	defaultMaxBytes  = 64 << 20 // all records of a ledger
)

// minAgeChange is by how much a known record must turn out to be older to count as a
// change: its lease then ends earlier.
const minAgeChange = time.Second

// Ledger is a State of signed records. For each key, it holds the records that no other
// record displaces. The functions of its RecordType, except Parse and Trusted, are
// called with the lock held, so Displaces and Lifetime must be fast and must not call
// other code.
type Ledger[V any] struct {
	label      string
	recordType RecordType[V]
	epoch      time.Time // origin for born; only its monotonic reading matters
	most       int       // limit on the total size of all records, in bytes

	mu         sync.RWMutex
	keys       map[string][]*held[V]
	byChecksum map[uint64]*held[V]      // by the part of the checksum that a renewal contains
	expired    map[uint64]time.Duration // checksums of records that Expire has dropped, and when, since epoch
	digest     digest
	revision   atomic.Uint64
	bytes      int
	turn       uint64 // counts Delta calls, so that each starts at a different record
}

// held is a record in the ledger. Only its times change.
type held[V any] struct {
	record Record // Age is unset; shares raw's memory
	value  V
	raw    []byte
	sum    uint64
	born   time.Duration // since epoch

	renewed time.Duration // see Record.Renewed
	own     bool          // Write has added it
}

// NewLedger makes an empty ledger of one type of records in a cluster.
func NewLedger[V any](label string, recordType RecordType[V]) *Ledger[V] {
	recordType.MaxKeys = cmp.Or(recordType.MaxKeys, defaultMaxKeys)
	recordType.MaxPerKey = cmp.Or(recordType.MaxPerKey, defaultMaxPerKey)
	return &Ledger[V]{
		label: label, recordType: recordType, epoch: time.Now(), most: cmp.Or(recordType.MaxBytes, defaultMaxBytes),
		keys: map[string][]*held[V]{}, byChecksum: map[uint64]*held[V]{}, expired: map[uint64]time.Duration{},
	}
}

// Sign returns a record as a message, as Write does, without adding it.
func (l *Ledger[V]) Sign(id *Identity, key string, v Version, body []byte) (message []byte, err error) {
	raw, err := id.seal(l.label, &Record{Kind: l.recordType.Kind, Key: key, Version: v, Body: body})
	if err != nil {
		return nil, err
	}
	return appendMessage(nil, 0, raw), nil
}

// Write signs a record, adds it as Merge would and returns it as a message for
// the others. It fails with ErrSuperseded if a record in the ledger displaces
// it.
func (l *Ledger[V]) Write(id *Identity, key string, v Version, body []byte) (message []byte, e Entry[V], err error) {
	raw, err := id.seal(l.label, &Record{Kind: l.recordType.Kind, Key: key, Version: v, Body: body})
	if err != nil {
		return nil, e, err
	}
	message = appendMessage(nil, 0, raw)
	h, err := l.read(raw, 0)
	if err != nil {
		return nil, e, err
	}
	h.own = true
	changed, err := l.take(h)
	if err == nil && !changed && !l.holds(raw) {
		err = fmt.Errorf("writing %s/%.60q, version %d.%d: %w", l.recordType.Kind, key, v.Major, v.Minor, ErrSuperseded)
	}
	if err != nil {
		return nil, e, err
	}
	return message, Entry[V]{Record: h.record, Value: h.value, raw: h.raw}, nil
}

// Merge adds a received message. changed reports that the set of records has
// changed, or that a known record turned out to be older by a second or more.
// It fails with ErrMalformed, ErrUntrusted, ErrBadSignature or ErrFull, and
// then nothing has changed. For a known record it does not verify the signature
// again. An expired record changes nothing and is no error: nodes that compute
// another age for it may still send it.
func (l *Ledger[V]) Merge(message []byte) (changed bool, err error) {
	age, raw, err := cutMessage(message)
	if err != nil {
		return false, err
	}
	return l.merge(raw, age)
}

func (l *Ledger[V]) merge(raw []byte, age time.Duration) (changed bool, err error) {
	if known, older := l.raiseAge(raw, age); known {
		return older, nil
	}
	if l.recordType.ByVersion && l.hasLaterVersion(raw) {
		return false, nil
	}
	h, err := l.read(bytes.Clone(raw), age)
	if err != nil {
		return false, err
	}
	return l.take(h)
}

func (l *Ledger[V]) hasLaterVersion(raw []byte) bool {
	r, err := parseRecord(raw)
	l.mu.RLock()
	defer l.mu.RUnlock()
	return err == nil && slices.ContainsFunc(l.keys[r.Key], func(h *held[V]) bool {
		return r.Version.Less(h.record.Version) && bytes.Equal(r.Author, h.record.Author)
	})
}

// read checks everything about a record that does not depend on the others.
func (l *Ledger[V]) read(raw []byte, age time.Duration) (*held[V], error) {
	r, err := parseRecord(raw)
	if err != nil {
		return nil, err
	}
	if r.Kind != l.recordType.Kind {
		return nil, fmt.Errorf("record %s/%.60q: %w: expected kind %s", r.Kind, r.Key, ErrMalformed, l.recordType.Kind)
	}
	if err := l.trusted(r.Author); err != nil {
		return nil, fmt.Errorf("record %s/%.60q: %w", r.Kind, r.Key, err)
	}
	if r, err = open(l.label, raw); err != nil {
		return nil, err
	}
	r.Age = age
	value, err := l.recordType.Parse(r)
	if err != nil {
		return nil, fmt.Errorf("record %s/%.60q of node %s: %w: %w", r.Kind, r.Key, IDOf(r.Author), ErrMalformed, err)
	}
	return &held[V]{record: r, value: value, raw: raw, sum: sumOf(raw), born: time.Since(l.epoch) - age}, nil
}

func (l *Ledger[V]) trusted(author ed25519.PublicKey) error {
	if l.recordType.Trusted == nil {
		return nil
	}
	if err := l.recordType.Trusted(author); err != nil {
		return fmt.Errorf("node %s: %w: %w", IDOf(author), ErrUntrusted, err)
	}
	return nil
}

// take adds a record to those of its key.
func (l *Ledger[V]) take(h *held[V]) (changed bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known := l.find(h.record.Key, h.raw); known != nil {
		return known.raiseAge(h.born), nil
	}
	if _, dropped := l.expired[h.sum]; dropped || l.over(h) {
		return false, nil
	}
	old := l.keys[h.record.Key]
	rest := make([]*held[V], 0, len(old)+1)
	for _, o := range old {
		if l.recordType.Displaces(o.value, h.value) {
			return false, nil
		}
		if !l.recordType.Displaces(h.value, o.value) {
			rest = append(rest, o)
		}
	}
	if err := l.room(h, old, rest); err != nil {
		return false, err
	}
	l.set(h.record.Key, append(rest, h))
	return true, nil
}

// room reports whether a record may replace those in old that are not in rest.
// Whatever makes the ledger smaller is accepted.
func (l *Ledger[V]) room(h *held[V], old, rest []*held[V]) error {
	size := l.bytes - size(old) + size(rest) + len(h.raw)
	var limit string
	switch {
	case len(rest) >= l.recordType.MaxPerKey:
		limit = fmt.Sprintf("%d records for this key exceed the limit of %d", len(rest)+1, l.recordType.MaxPerKey)
	case len(old) == 0 && len(l.keys) >= l.recordType.MaxKeys:
		limit = fmt.Sprintf("%d keys exceed the limit of %d", len(l.keys)+1, l.recordType.MaxKeys)
	case size > l.most && size > l.bytes:
		limit = fmt.Sprintf("%d bytes exceed the limit of %d", size, l.most)
	default:
		return nil
	}
	return fmt.Errorf("record %s/%.60q of node %s: %w: %s", h.record.Kind, h.record.Key, IDOf(h.record.Author), ErrFull, limit)
}

func size[V any](hs []*held[V]) (n int) {
	for _, h := range hs {
		n += len(h.raw)
	}
	return n
}

// Revision returns a number that grows whenever a record is added or dropped.
func (l *Ledger[V]) Revision() uint64 { return l.revision.Load() }

// set replaces the records of a key; none removes the key.
func (l *Ledger[V]) set(key string, now []*held[V]) {
	old := l.keys[key]
	toggle(&l.digest, key, old)
	toggle(&l.digest, key, now)
	for _, h := range old {
		delete(l.byChecksum, h.sum&^renewalMask)
	}
	for _, h := range now {
		l.byChecksum[h.sum&^renewalMask] = h
	}
	l.revision.Add(1)
	l.bytes += size(now) - size(old)
	l.keys[key] = now
	if len(now) == 0 {
		delete(l.keys, key)
	}
}

// raiseAge raises the age of a known record to that of a duplicate.
func (l *Ledger[V]) raiseAge(raw []byte, age time.Duration) (known, older bool) {
	r, err := parseRecord(raw)
	if err != nil {
		return false, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.find(r.Key, raw)
	if h == nil {
		return false, false
	}
	return true, h.raiseAge(time.Since(l.epoch) - age)
}

func (h *held[V]) raiseAge(born time.Duration) (news bool) {
	news = h.born-born >= minAgeChange
	h.born = min(h.born, born)
	return news
}

func (l *Ledger[V]) holds(raw []byte) bool {
	known, _ := l.raiseAge(raw, 0)
	return known
}

func (l *Ledger[V]) find(key string, raw []byte) *held[V] {
	for _, h := range l.keys[key] {
		if bytes.Equal(h.raw, raw) {
			return h
		}
	}
	return nil
}

// Recheck checks again whether the authors are trusted, drops the records of
// those that are not, and returns how many.
func (l *Ledger[V]) Recheck() (dropped int) {
	bad := map[string]bool{}
	for _, author := range l.authors() {
		bad[author] = l.trusted(ed25519.PublicKey(author)) != nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.drop(func(h *held[V]) bool { return bad[string(h.record.Author)] })
}

// expiredMemory is how long a ledger remembers the records that it dropped as expired.
// It must exceed the difference between a record's ages on any two nodes. Otherwise, a
// node with a younger copy would resend the record, and since it gets slightly younger
// with each transfer, it would never expire.
const expiredMemory = time.Hour

// Expire drops the records that have expired and reports whether there were any.
func (l *Ledger[V]) Expire() (changed bool) {
	if l.recordType.Lifetime == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.epoch)
	maps.DeleteFunc(l.expired, func(_ uint64, at time.Duration) bool { return now-at > expiredMemory })
	return l.drop(func(h *held[V]) bool {
		if !l.over(h) {
			return false
		}
		l.expired[h.sum] = now
		return true
	}) > 0
}

// over reports whether a record has expired. No record expires until the ledger has
// existed for a tenth of the record's lifetime, so that nodes can find each other from
// their stored records after a long outage of the whole cluster.
func (l *Ledger[V]) over(h *held[V]) bool {
	if l.recordType.Lifetime == nil {
		return false
	}
	lifetime, now := l.recordType.Lifetime(h.value), time.Since(l.epoch)
	return lifetime > 0 && now-h.born >= lifetime && now >= lifetime/10
}

// drop removes records and returns how many.
func (l *Ledger[V]) drop(bad func(*held[V]) bool) (dropped int) {
	for key, hs := range l.keys {
		if slices.ContainsFunc(hs, bad) {
			kept := slices.DeleteFunc(slices.Clone(hs), bad)
			dropped += len(hs) - len(kept)
			l.set(key, kept)
		}
	}
	return dropped
}

// authors returns the public keys of all authors.
func (l *Ledger[V]) authors() []string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	seen := map[string]bool{}
	var out []string
	for _, hs := range l.keys {
		for _, h := range hs {
			if a := string(h.record.Author); !seen[a] {
				seen[a] = true
				out = append(out, a)
			}
		}
	}
	return out
}

// Entries returns all records with their current ages, sorted by key, author and
// version. The records are shared and must not be modified.
func (l *Ledger[V]) Entries() []Entry[V] {
	l.mu.RLock()
	defer l.mu.RUnlock()
	now := time.Since(l.epoch)
	out := make([]Entry[V], 0, len(l.keys))
	for _, key := range slices.Sorted(maps.Keys(l.keys)) {
		out = l.appendEntries(out, key, now)
	}
	return out
}

// All is like Entries, but yields the records in no particular order and allocates
// nothing. The ledger is locked during the loop, whose body must not call other code.
func (l *Ledger[V]) All() iter.Seq[Entry[V]] {
	return func(yield func(Entry[V]) bool) {
		l.mu.RLock()
		defer l.mu.RUnlock()
		now := time.Since(l.epoch)
		for _, hs := range l.keys {
			for _, h := range hs {
				if !yield(h.entry(now)) {
					return
				}
			}
		}
	}
}

// Of returns the records of one key, sorted by author and version.
func (l *Ledger[V]) Of(key string) []Entry[V] {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.appendEntries(nil, key, time.Since(l.epoch))
}

func (l *Ledger[V]) appendEntries(out []Entry[V], key string, now time.Duration) []Entry[V] {
	start := len(out)
	for _, h := range l.keys[key] {
		out = append(out, h.entry(now))
	}
	slices.SortFunc(out[start:], compareEntries)
	return out
}

// entry returns the record with its age at now, which is counted from the
// epoch.
func (h *held[V]) entry(now time.Duration) Entry[V] {
	e := Entry[V]{Record: h.record, Value: h.value, raw: h.raw}
	e.Record.Age, e.Record.Renewed = clampAge(now-h.born), h.renewed
	return e
}

func compareEntries[V any](a, b Entry[V]) int {
	return cmp.Or(
		bytes.Compare(a.Record.Author, b.Record.Author),
		cmp.Compare(a.Record.Version.Major, b.Record.Version.Major),
		cmp.Compare(a.Record.Version.Minor, b.Record.Version.Minor),
		bytes.Compare(a.Record.Body, b.Record.Body),
	)
}

// exportFormat is the first byte of an export: the version of its form. What
// follows are messages, each after its length as a uvarint.
const exportFormat = 1

// Export returns everything held, with ages, for Import.
func (l *Ledger[V]) Export() []byte { return l.ExportWith() }

// ExportWith is Export with messages that are not in the ledger yet.
func (l *Ledger[V]) ExportWith(more ...[]byte) []byte {
	b := []byte{exportFormat}
	for _, m := range append(l.export(), more...) {
		b = binary.AppendUvarint(b, uint64(len(m)))
		b = append(b, m...)
	}
	return b
}

// export returns messages with their ages rounded up, so that a stored record
// never gets younger.
func (l *Ledger[V]) export() [][]byte {
	var all []copied
	l.mu.RLock()
	for _, hs := range l.keys {
		for _, h := range hs {
			all = append(all, copied{h.raw, h.born - (time.Millisecond - 1)})
		}
	}
	l.mu.RUnlock()
	return l.messages(all)
}

// Import merges what Export wrote; since is how much wall time has passed since
// then, and is added to the ages (nothing if it is negative). It continues
// after a record that is refused, and returns an error that wraps the first
// refusal.
func (l *Ledger[V]) Import(data []byte, since time.Duration) error {
	if len(data) == 0 || data[0] != exportFormat {
		return fmt.Errorf("importing %s ledger of %d bytes: %w: unknown format", l.recordType.Kind, len(data), ErrMalformed)
	}
	var first error
	count, refused := 0, 0
	for data = data[1:]; len(data) > 0; count++ {
		n, used := binary.Uvarint(data)
		if used <= 0 || n > uint64(len(data)-used) {
			return fmt.Errorf("importing %s ledger: %w: truncated after %d records", l.recordType.Kind, ErrMalformed, count)
		}
		if err := l.importOne(data[used:used+int(n)], since); err != nil {
			refused++
			if first == nil {
				first = err
			}
		}
		data = data[used+int(n):]
	}
	if first != nil {
		return fmt.Errorf("importing %s ledger: %d of %d records were rejected; first error: %w", l.recordType.Kind, refused, count, first)
	}
	return nil
}

func (l *Ledger[V]) importOne(message []byte, since time.Duration) error {
	age, raw, err := cutMessage(message)
	if err != nil {
		return err
	}
	_, err = l.merge(raw, clampAge(age+clampAge(since)))
	return err
}

// State is a replicated set of records that converges on every node, regardless of the
// order in which the records arrive. Implementations must be safe for concurrent use.
// Ledger implements it.
//
// Nodes exchange messages, each of which is a record with its age. Digest summarizes
// the records in a few hundred bytes. Delta returns the messages that the owner of a
// digest may be missing: at most limit bytes in total, but at least one message unless
// the digests are equal. Merge adds one message and reports whether anything changed;
// on error, nothing has. Expire is called every second. It drops expired records and
// reports whether there were any. Renewals and MergeRenewals are used only for the kinds
// in Options.Renewable.
type State interface {
	Digest() []byte
	Delta(digest []byte, limit int) [][]byte
	Merge(message []byte) (changed bool, err error)
	Expire() (changed bool)
	Renewals(limit time.Duration) []byte
	MergeRenewals(from NodeID, renewals []byte)
}
