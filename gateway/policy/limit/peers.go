package limit

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Interval is the time between two exchanges of usage reports.
const Interval = 200 * time.Millisecond

// peerTimeout is how long a peer's latest usage report stays valid.
const peerTimeout = time.Second

// peerTotals sums up the usage of one key that the live peers have reported.
type peerTotals struct {
	nodes   int  // live nodes, including this one
	used    int  // calls in the peers' windows
	claims  int  // the peers' claims, whether used or not
	active  int  // number of peers with demand
	demand  int  // their total demand
	starved bool // some peer with demand has used up its claim
}

func (v peerTotals) alone() bool { return v.nodes == 1 }

// peerTotals returns the usage of a key that the live peers have reported.
func (l *Limiter) peerTotals(k *counter, at time.Duration) peerTotals {
	v := peerTotals{nodes: 1}
	for _, p := range *l.peers.Load() {
		if !p.live(at) {
			continue
		}
		v.nodes++
		i, ok := slices.BinarySearchFunc(p.entries, k.hashed(), func(u usageEntry, h uint64) int { return cmp.Compare(u.hash, h) })
		if ok {
			v.add(p.entries[i])
		}
	}
	return v
}

func (v *peerTotals) add(u usageEntry) {
	v.used += u.used
	v.claims += u.used + u.spare
	v.demand += u.demand
	if u.demand > 0 {
		v.active++
		v.starved = v.starved || u.spare == 0
	}
}

// peer holds the latest usage report from another node. It is immutable.
type peer struct {
	node     string
	received time.Duration
	entries  []usageEntry // sorted by hash
}

// live reports whether the peer's report is still valid.
func (p *peer) live(at time.Duration) bool { return at-p.received < peerTimeout }

// usageEntry is one node's usage of one key.
type usageEntry struct {
	hash   uint64
	used   int // calls in its window
	spare  int // unused part of its claim
	demand int // 0 if it currently has none
}

// MaxUsage is the maximum size of a usage report in bytes.
const MaxUsage = 64 << 10

// rankedEntry is a usageEntry with the fullness of its window. If a report has too many
// keys, the least full ones are omitted.
type rankedEntry struct {
	usageEntry
	fullness float64
}

// Usage returns this node's usage report for the other nodes in its location, and
// updates the node's claims, which then hold until the next call. It must be called
// every Interval. If the keys do not fit in MaxUsage bytes, the report has those
// closest to their limit.
func (l *Limiter) Usage(now time.Time) []byte {
	at := l.sinceEpoch(now)
	var all []rankedEntry
	for i := range l.shards {
		all = l.report(&l.shards[i], at, all)
	}
	if maxEntries := (MaxUsage - 1) / maxEntrySize; len(all) > maxEntries {
		slices.SortFunc(all, func(a, b rankedEntry) int { return cmp.Compare(b.fullness, a.fullness) })
		all = all[:maxEntries]
	}
	slices.SortFunc(all, func(a, b rankedEntry) int { return cmp.Compare(a.hash, b.hash) })
	return encode(all)
}

// report appends the usage of a shard's counters to out, and deletes the idle ones.
func (l *Limiter) report(c *shard, at time.Duration, out []rankedEntry) []rankedEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, k := range c.counters {
		k.log.slide(at, id.period)
		k.claim.update(k, l.peerTotals(k, at), at, l.random)
		if k.idle() {
			delete(c.counters, id)
			continue
		}
		out = append(out, rankedEntry{k.entry(), k.fullness()})
	}
	return out
}

// entry returns the part of the counter that is sent to peers.
func (k *counter) entry() usageEntry {
	u := usageEntry{hash: k.hashed(), used: min(k.log.used, maxCalls), demand: k.claim.reportedDemand()}
	if k.claim.held {
		u.spare = max(k.claim.size-k.log.used, 0)
	}
	return u
}

// Limits on the reports that are accepted from peers.
const (
	maxPeers = 512 // as many nodes as a cluster can have
	maxNode  = 255
)

// Merge replaces the usage report of another node. If it returns an error, nothing has
// changed.
func (l *Limiter) Merge(node string, usage []byte, now time.Time) error {
	if node == "" || len(node) > maxNode {
		return fmt.Errorf("reading usage report: the node name has %d bytes, but must have between 1 and %d", len(node), maxNode)
	}
	entries, err := decode(usage)
	if err != nil {
		return fmt.Errorf("reading usage report of node %q: %w", node, err)
	}
	return l.replace(&peer{node: node, received: l.sinceEpoch(now), entries: entries})
}

// replace stores p in place of that node's previous report, and removes the peers that
// have timed out.
func (l *Limiter) replace(p *peer) error {
	l.peersMu.Lock()
	defer l.peersMu.Unlock()
	list := slices.DeleteFunc(slices.Clone(*l.peers.Load()), func(q *peer) bool {
		return q.node == p.node || !q.live(p.received)
	})
	if len(list) >= maxPeers {
		return fmt.Errorf("cannot add node %q: there are already %d peers, and the limit is %d", p.node, len(list), maxPeers)
	}
	list = append(list, p)
	l.peers.Store(&list)
	return nil
}

// The wire format is a version byte, followed by the hash and three varints for each
// key. The hashes are in ascending order, so each key appears only once and can be
// found by binary search.
const (
	version      = 1
	minEntrySize = 8 + 3
	maxEntrySize = 8 + 3*binary.MaxVarintLen32
)

func encode(all []rankedEntry) []byte {
	out := append(make([]byte, 0, 1+len(all)*16), version)
	for i, s := range all {
		if i > 0 && s.hash == all[i-1].hash {
			continue
		}
		out = binary.BigEndian.AppendUint64(out, s.hash)
		for _, n := range []int{s.used, s.spare, s.demand} {
			out = binary.AppendUvarint(out, uint64(n))
		}
	}
	return out
}

// decode parses a usage report.
func decode(b []byte) ([]usageEntry, error) {
	switch {
	case len(b) > MaxUsage:
		return nil, fmt.Errorf("the report has %d bytes, but the limit is %d", len(b), MaxUsage)
	case len(b) == 0:
		return nil, errors.New("the report is empty")
	case b[0] != version:
		return nil, fmt.Errorf("unsupported version %d; expected %d", b[0], version)
	}
	b = b[1:]
	out := make([]usageEntry, 0, len(b)/minEntrySize)
	for len(b) > 0 {
		u, rest, err := decodeEntry(b)
		if err != nil {
			return nil, err
		}
		if n := len(out); n > 0 && out[n-1].hash >= u.hash {
			return nil, fmt.Errorf("key %x follows %x, but keys must be in ascending order", u.hash, out[n-1].hash)
		}
		out, b = append(out, u), rest
	}
	return out, nil
}

func decodeEntry(b []byte) (u usageEntry, rest []byte, err error) {
	if len(b) < minEntrySize {
		return usageEntry{}, nil, fmt.Errorf("%d trailing bytes, but an entry needs at least %d", len(b), minEntrySize)
	}
	u.hash, b = binary.BigEndian.Uint64(b), b[8:]
	for _, n := range []*int{&u.used, &u.spare, &u.demand} {
		v, size := binary.Uvarint(b)
		if size <= 0 || v > maxCalls {
			return usageEntry{}, nil, fmt.Errorf("key %x has a number that is truncated or greater than %d", u.hash, maxCalls)
		}
		*n, b = int(v), b[size:]
	}
	return u, b, nil
}
