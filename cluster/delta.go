package cluster

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"time"
)

// DigestSize is the length of a digest, which has 64 buckets of 8 bytes.
const DigestSize = buckets * 8

const buckets = 64

// digest is an order-independent summary of a set of records. Keys are hashed into
// buckets, and each bucket is the XOR of its records' checksums, or 0 if it is empty.
// Ages are not included.
type digest [buckets]uint64

// sumOf returns the first 8 bytes of a record's SHA-256.
func sumOf(raw []byte) uint64 {
	sum := sha256.Sum256(raw)
	return binary.BigEndian.Uint64(sum[:])
}

// bucketOf returns the bucket of a key, the same on every node.
func bucketOf(key string) int {
	h := fnv.New64a()
	_, _ = h.Write([]byte(key)) // never fails
	return int(h.Sum64() % buckets)
}

// parseDigest reads a digest; empty bytes are the digest of an empty ledger.
func parseDigest(b []byte) (d digest, ok bool) {
	if len(b) == 0 {
		return d, true
	}
	if len(b) != DigestSize {
		return d, false
	}
	for i := range d {
		d[i] = binary.BigEndian.Uint64(b[8*i:])
	}
	return d, true
}

// toggle XORs the checksums of a key's records into the digest. This adds the records if the digest
// does not include them yet, and removes them if it does.
func toggle(d *digest, key string, hs []*storedRecord) {
	b := bucketOf(key)
	for _, h := range hs {
		d[b] ^= h.sum
	}
}

// Digest returns DigestSize bytes, which are equal for ledgers that hold the same
// records.
func (l *Ledger) Digest() []byte {
	l.mu.RLock()
	defer l.mu.RUnlock()
	b := make([]byte, 0, DigestSize)
	for _, sum := range l.digest {
		b = binary.BigEndian.AppendUint64(b, sum)
	}
	return b
}

// Delta returns the encoded records that a peer may be missing, given the peer's digest. It returns
// at most limit bytes, unless a single record is larger than that. A malformed digest yields
// nothing.
//
// If not all records fit, half of the space goes to the newest ones. The rest is filled with
// different older records on each call, so that all are sent eventually.
func (l *Ledger) Delta(peer []byte, limit int) [][]byte {
	theirs, ok := parseDigest(peer)
	if !ok {
		return nil
	}
	limit = max(limit, 0)
	all, turn := l.differing(theirs)
	newest := fit(all, limit/2)
	others := fit(rotate(all[newest:], turn), limit-bytesOf(all[:newest]))
	if others > 0 || newest == len(all) {
		return l.messages(all[:newest+others])
	}
	// The newest records left no room for an older one. Start at a pseudo-random record instead, so
	// that older records are sent eventually.
	if newest > 0 {
		rotate(all, turn)
	}
	return l.messages(all[:max(1, fit(all, limit))])
}

// recordCopy is a snapshot of a stored record that can be used without the ledger's lock.
type recordCopy struct {
	raw       []byte
	born      time.Duration
	estimated bool
}

// differing returns the records that a peer may be missing, newest first. These are all records in
// the hash buckets where the two digests differ. turn is a call counter, for use as a pseudo-random
// seed.
func (l *Ledger) differing(theirs digest) (all []recordCopy, turn uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.digest == theirs {
		return nil, 0
	}
	l.turn++
	for b := range l.keys {
		if l.digest[b] != theirs[b] {
			all = l.appendBucket(all, b, nil)
		}
	}
	slices.SortFunc(all, func(a, b recordCopy) int {
		return cmp.Or(cmp.Compare(b.born, a.born), slices.Compare(a.raw, b.raw))
	})
	return all, l.turn
}

// appendBucket appends the records of a bucket, except those with the given checksums.
func (l *Ledger) appendBucket(all []recordCopy, bucket int, except map[uint64]bool) []recordCopy {
	for _, hs := range l.keys[bucket] {
		for _, h := range hs {
			if !except[h.sum] {
				all = append(all, recordCopy{h.raw, h.born, h.estimated})
			}
		}
	}
	return all
}

// messages encodes records with their current ages.
func (l *Ledger) messages(all []recordCopy) [][]byte {
	var out [][]byte
	now := time.Since(l.epoch)
	for _, c := range all {
		out = append(out, newMessage(now-c.born, c.estimated, c.raw))
	}
	return out
}

// fit returns how many of the first records fit into limit bytes.
func fit(all []recordCopy, limit int) int {
	for n, c := range all {
		if limit -= len(c.raw) + binary.MaxVarintLen64; limit < 0 {
			return n
		}
	}
	return len(all)
}

// bytesOf returns an upper bound on the encoded size of the records.
func bytesOf(all []recordCopy) (n int) {
	for _, c := range all {
		n += len(c.raw) + binary.MaxVarintLen64
	}
	return n
}

// rotate rotates a list in place by a pseudo-random offset. The offset is a hash of turn, so that
// regularly spaced calls do not keep picking the same offset.
func rotate(all []recordCopy, turn uint64) []recordCopy {
	if len(all) == 0 {
		return all
	}
	turn = (turn ^ turn>>30) * 0xbf58476d1ce4e5b9 // the mixing step of SplitMix64
	turn = (turn ^ turn>>27) * 0x94d049bb133111eb
	at := int((turn ^ turn>>31) % uint64(len(all)))
	slices.Reverse(all[:at])
	slices.Reverse(all[at:])
	slices.Reverse(all)
	return all
}
