package cluster

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Errors returned when a record is valid but cannot be added to the ledger.
var (
	ErrFull       = errors.New("ledger full")
	ErrSuperseded = errors.New("a newer record already exists")
)

// Defaults for the limits in RecordType.
const (
	defaultMaxKeys   = 65536
	defaultMaxPerKey = 256
	defaultMaxBytes  = 64 << 20 // all records of a ledger
)

// Ledger is a replicated set of signed records that implements State. For each key, it keeps the
// records that have not been superseded.
//
// RecordType.Displaces and RecordType.Lifetime run with the ledger locked. They must be fast and
// must not block or call methods of the ledger.
type Ledger struct {
	label      string
	recordType RecordType[any]
	epoch      time.Time // monotonic reference time for the records' creation times
	maxBytes   int       // limit on the total size of all records, in bytes

	mu         sync.RWMutex
	keys       [buckets]map[string][]*storedRecord // indexed by bucketOf(key)
	count      int                                 // number of keys
	byChecksum map[uint64]*storedRecord            // looks up a record by the first six bytes of its checksum
	expired    map[uint64]time.Duration            // when each expired record was dropped (relative to epoch), by checksum
	digest     digest
	revision   atomic.Uint64
	bytes      int
	turn       uint64            // counts Delta calls, so that each starts at a different record
	trackers   []map[string]bool // see Track
}

// storedRecord is a record in the ledger. Only its timing fields are mutable.
type storedRecord struct {
	record Record // aliases raw; record.Age is not kept up to date
	value  any
	raw    []byte
	sum    uint64
	born   time.Duration // creation time, relative to Ledger.epoch

	renewed   time.Duration // see Record.Renewed
	own       bool          // signed by this process in Prepare
	downtime  time.Duration // downtime that Import added to the estimated age
	estimated bool          // see Record.Estimated
}

// NewLedger returns an empty ledger for records of the given type. label is the cluster's name (see
// Options.Label).
func NewLedger(label string, recordType RecordType[any]) *Ledger {
	recordType.MaxKeys = cmp.Or(recordType.MaxKeys, defaultMaxKeys)
	recordType.MaxPerKey = cmp.Or(recordType.MaxPerKey, defaultMaxPerKey)
	return &Ledger{
		label: label, recordType: recordType, epoch: time.Now(), maxBytes: cmp.Or(recordType.MaxBytes, defaultMaxBytes),
		byChecksum: map[uint64]*storedRecord{}, expired: map[uint64]time.Duration{},
	}
}

// Merge adds a received record to the ledger. It reports whether the set of records or a record's
// age changed. If it fails with ErrMalformed, ErrUntrusted, ErrBadSignature or ErrFull, the ledger
// is unchanged.
//
// Signatures of known records are not verified again. An expired record is ignored without an
// error, because it may not have expired on the sender yet.
func (l *Ledger) Merge(message []byte) (changed bool, err error) {
	return l.merge(message, fromGossip)
}

// MergeVouched is like Merge for a message from an authenticated, trusted node. It also accepts
// records written by nodes that have since been retired (see RecordType.Retired).
func (l *Ledger) MergeVouched(message []byte) (changed bool, err error) {
	return l.merge(message, fromPeer)
}

// source is the origin of a record, which determines how it is checked.
type source int

const (
	fromGossip source = iota
	fromPeer          // from a trusted node or from disk; records of retired nodes are accepted
	fromSelf          // like fromPeer, but the signature is not verified
)

func (l *Ledger) merge(message []byte, from source) (changed bool, err error) {
	age, raw, err := cutMessage(message)
	if err != nil {
		return false, err
	}
	return l.mergeRecord(raw, age, isEstimated(message), from)
}

func (l *Ledger) mergeRecord(raw []byte, age time.Duration, estimated bool, from source) (changed bool, err error) {
	r, err := parseRecord(raw)
	if err != nil {
		return false, err
	}
	if known, changed := l.mergeKnown(r, raw, age, estimated); known {
		return changed, nil
	}
	h, err := l.read(bytes.Clone(raw), age, from)
	if err != nil {
		return false, err
	}
	h.estimated = estimated
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.insert(h)
}

// mergeKnown handles a received record that needs no signature check, because the ledger already
// has that record or a later version of it (see RecordType.ByVersion). known is true in both cases.
// changed reports whether the age of the stored record was corrected.
func (l *Ledger) mergeKnown(r Record, raw []byte, age time.Duration, estimated bool) (known, changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := l.find(r.Key, raw); h != nil {
		changed = h.mergeAge(time.Since(l.epoch)-age, estimated)
		if changed {
			l.revision.Add(1)
		}
		return true, changed
	}
	return l.recordType.ByVersion && slices.ContainsFunc(l.at(r.Key), func(h *storedRecord) bool {
		return r.Version.Less(h.record.Version) && bytes.Equal(r.Author, h.record.Author)
	}), false
}

// read parses a record and checks its kind, author and signature.
func (l *Ledger) read(raw []byte, age time.Duration, from source) (*storedRecord, error) {
	r, err := parseRecord(raw)
	if err != nil {
		return nil, err
	}
	if r.Kind != l.recordType.Kind {
		return nil, fmt.Errorf("record %s/%.60q: %w: expected kind %s", r.Kind, r.Key, ErrMalformed, l.recordType.Kind)
	}
	if err := l.trusted(r.Author, from); err != nil {
		return nil, fmt.Errorf("record %s/%.60q: %w", r.Kind, r.Key, err)
	}
	if from != fromSelf {
		if r, err = open(l.label, raw); err != nil {
			return nil, err
		}
	}
	r.Age = age
	value, err := l.recordType.Parse(r)
	if err != nil {
		return nil, fmt.Errorf("record %s/%.60q of node %s: %w: %w", r.Kind, r.Key, IDOf(r.Author), ErrMalformed, err)
	}
	return &storedRecord{record: r, value: value, raw: raw, sum: sumOf(raw), born: time.Since(l.epoch) - age}, nil
}

func (l *Ledger) trusted(author ed25519.PublicKey, from source) error {
	if l.recordType.Trusted == nil || from != fromGossip && l.recordType.Retired != nil && l.recordType.Retired(author) {
		return nil
	}
	if err := l.recordType.Trusted(author); err != nil {
		return fmt.Errorf("node %s: %w: %w", IDOf(author), ErrUntrusted, err)
	}
	return nil
}

// at returns the records of a key.
func (l *Ledger) at(key string) []*storedRecord { return l.keys[bucketOf(key)][key] }

// byKey yields every key with its records.
func (l *Ledger) byKey(yield func(string, []*storedRecord) bool) {
	for _, bucket := range &l.keys {
		for key, hs := range bucket {
			if !yield(key, hs) {
				return
			}
		}
	}
}

// insert adds a record unless it is expired, known or superseded. The caller must hold the lock.
func (l *Ledger) insert(h *storedRecord) (changed bool, err error) {
	if _, dropped := l.expired[h.sum]; dropped || l.hasExpired(h) || l.find(h.record.Key, h.raw) != nil {
		return false, nil
	}
	old := l.at(h.record.Key)
	now := l.with(old, h)
	if now == nil {
		return false, nil
	}
	if _, err := l.checkCapacity(usage{l.count, l.bytes}, old, now); err != nil {
		return false, err
	}
	l.set(h.record.Key, now)
	return true, nil
}

// with returns the list that results from adding h to old. Records that h supersedes are left out.
// If a record in old supersedes h, the result is nil.
func (l *Ledger) with(old []*storedRecord, h *storedRecord) []*storedRecord {
	rest := make([]*storedRecord, 0, len(old)+1)
	for _, o := range old {
		if l.recordType.Displaces(o.value, h.value) {
			return nil
		}
		if !l.recordType.Displaces(h.value, o.value) {
			rest = append(rest, o)
		}
	}
	return append(rest, h)
}

// usage is the size of a ledger.
type usage struct{ keys, bytes int }

// checkCapacity returns the size that the ledger would have if a key's records changed from old to
// now. It returns ErrFull if that would exceed a limit. The limit on bytes applies only to changes
// that make the ledger larger.
func (l *Ledger) checkCapacity(before usage, old, now []*storedRecord) (usage, error) {
	after := usage{before.keys + 1 - min(len(old), 1), before.bytes - size(old) + size(now)}
	var limit string
	switch {
	case len(now) > l.recordType.MaxPerKey:
		limit = fmt.Sprintf("%d records for this key exceed the limit of %d", len(now), l.recordType.MaxPerKey)
	case after.keys > l.recordType.MaxKeys:
		limit = fmt.Sprintf("%d keys exceed the limit of %d", after.keys, l.recordType.MaxKeys)
	case after.bytes > l.maxBytes && after.bytes > before.bytes:
		limit = fmt.Sprintf("%d bytes exceed the limit of %d", after.bytes, l.maxBytes)
	default:
		return after, nil
	}
	r := now[len(now)-1].record
	return before, fmt.Errorf("record %s/%.60q of node %s: %w: %s", r.Kind, r.Key, IDOf(r.Author), ErrFull, limit)
}

func size(hs []*storedRecord) (n int) {
	for _, h := range hs {
		n += len(h.raw)
	}
	return n
}

// Len returns the number of keys.
func (l *Ledger) Len() int {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.count
}

// Track returns a function that lists the keys whose records were added or dropped since
// its last call. The first call lists all keys.
func (l *Ledger) Track() (changedKeys func() []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := len(l.trackers)
	l.trackers = append(l.trackers, map[string]bool{})
	for key := range l.byKey {
		l.trackers[i][key] = true
	}
	return func() []string {
		l.mu.Lock()
		defer l.mu.Unlock()
		keys := slices.Collect(maps.Keys(l.trackers[i]))
		l.trackers[i] = map[string]bool{}
		return keys
	}
}

// Revision returns a number that grows whenever a record is added or dropped, or its age
// is corrected.
func (l *Ledger) Revision() uint64 { return l.revision.Load() }

// set replaces the records of a key. An empty list removes the key.
func (l *Ledger) set(key string, now []*storedRecord) {
	old := l.at(key)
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
	l.count += min(len(now), 1) - min(len(old), 1)
	for _, changed := range l.trackers {
		changed[key] = true
	}
	switch b := bucketOf(key); {
	case len(now) == 0:
		delete(l.keys[b], key)
	case l.keys[b] == nil:
		l.keys[b] = map[string][]*storedRecord{key: now}
	default:
		l.keys[b][key] = now
	}
}

func (l *Ledger) find(key string, raw []byte) *storedRecord {
	for _, h := range l.at(key) {
		if bytes.Equal(h.raw, raw) {
			return h
		}
	}
	return nil
}

// Recheck drops the records whose authors are no longer trusted, and returns the number dropped.
// Records of retired nodes are kept (see RecordType.Retired).
func (l *Ledger) Recheck() (dropped int) {
	bad := map[string]bool{}
	for _, author := range l.Authors() {
		bad[string(author)] = l.trusted(author, fromPeer) != nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.drop(func(h *storedRecord) bool { return bad[string(h.record.Author)] })
}

// expiredMemory is how long a ledger remembers expired records, so that it can ignore them if a
// peer resends them. Nodes disagree slightly about a record's age, so they could otherwise pass it
// back and forth forever. The value must exceed that disagreement.
const expiredMemory = time.Hour

// Expire drops the records that have expired and reports whether there were any.
func (l *Ledger) Expire() (changed bool) {
	if l.recordType.Lifetime == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.epoch)
	maps.DeleteFunc(l.expired, func(_ uint64, at time.Duration) bool { return now-at > expiredMemory })
	return l.drop(func(h *storedRecord) bool {
		if !l.hasExpired(h) {
			return false
		}
		l.expired[h.sum] = now
		return true
	}) > 0
}

// hasExpired reports whether a record has expired. No record expires until the node has been
// running for a tenth of the record's lifetime. Without this grace period, nodes that restart after
// a long outage would immediately drop the old records that they need to find each other.
func (l *Ledger) hasExpired(h *storedRecord) bool {
	if l.recordType.Lifetime == nil {
		return false
	}
	lifetime, now := l.recordType.Lifetime(h.value), time.Since(l.epoch)
	return lifetime > 0 && now-h.born >= lifetime && now >= lifetime/10
}

// drop removes the records for which bad returns true, and returns the number removed.
func (l *Ledger) drop(bad func(*storedRecord) bool) (dropped int) {
	for key, hs := range l.byKey {
		if slices.ContainsFunc(hs, bad) {
			kept := slices.DeleteFunc(slices.Clone(hs), bad)
			dropped += len(hs) - len(kept)
			l.set(key, kept)
		}
	}
	return dropped
}

// Authors returns the public keys of all authors.
func (l *Ledger) Authors() []ed25519.PublicKey {
	l.mu.RLock()
	defer l.mu.RUnlock()
	seen := map[string]bool{}
	var out []ed25519.PublicKey
	for _, hs := range l.byKey {
		for _, h := range hs {
			if a := string(h.record.Author); !seen[a] {
				seen[a] = true
				out = append(out, h.record.Author)
			}
		}
	}
	return out
}

// Entries returns all records with their current ages, sorted by key, author and
// version. The records are shared and must not be modified.
func (l *Ledger) Entries() []Entry[any] {
	l.mu.RLock()
	defer l.mu.RUnlock()
	now := time.Since(l.epoch)
	out := make([]Entry[any], 0, l.count)
	keys := make([]string, 0, l.count)
	for key := range l.byKey {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		out = l.appendEntries(out, key, now)
	}
	return out
}

// All is like Entries, but yields the records in no particular order and allocates nothing. The
// ledger is locked during the loop, so the loop body must not block or call methods of the ledger.
func (l *Ledger) All() iter.Seq[Entry[any]] { return l.each }

func (l *Ledger) each(yield func(Entry[any]) bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	now := time.Since(l.epoch)
	for _, hs := range l.byKey {
		for _, h := range hs {
			if !yield(h.entry(now)) {
				return
			}
		}
	}
}

// Of returns the records of one key, sorted by author and version.
func (l *Ledger) Of(key string) []Entry[any] {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.appendEntries(nil, key, time.Since(l.epoch))
}

// Current returns what to send now in place of an earlier message: its record with the present age or, if
// that has been superseded, the records of the same key.
func (l *Ledger) Current(message []byte) (messages [][]byte) {
	_, raw, err := cutMessage(message)
	if err != nil {
		return nil
	}
	r, err := parseRecord(raw)
	if err != nil {
		return nil
	}
	for _, e := range l.Of(r.Key) {
		if bytes.Equal(e.raw, raw) {
			return [][]byte{e.Message()}
		}
		messages = append(messages, e.Message())
	}
	return messages
}

func (l *Ledger) appendEntries(out []Entry[any], key string, now time.Duration) []Entry[any] {
	start := len(out)
	for _, h := range l.at(key) {
		out = append(out, h.entry(now))
	}
	slices.SortFunc(out[start:], compareEntries)
	return out
}

// entry returns the record with its current age. now is the time since Ledger.epoch.
func (h *storedRecord) entry(now time.Duration) Entry[any] {
	e := Entry[any]{Record: h.record, Value: h.value, raw: h.raw}
	e.Record.Age, e.Record.Renewed, e.Record.Estimated = clampAge(now-h.born), h.renewed, h.estimated
	return e
}

func compareEntries(a, b Entry[any]) int {
	return cmp.Or(
		bytes.Compare(a.Record.Author, b.Record.Author),
		cmp.Compare(a.Record.Version.Major, b.Record.Version.Major),
		cmp.Compare(a.Record.Version.Minor, b.Record.Version.Minor),
		bytes.Compare(a.Record.Body, b.Record.Body),
	)
}
