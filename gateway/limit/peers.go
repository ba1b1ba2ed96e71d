package limit

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Interval is the time between two exchanges of Usage.
const Interval = 200 * time.Millisecond

// peerTimeout is how long the last Usage of a peer is valid.
const peerTimeout = time.Second

// view is the usage of one key that the live peers have reported.
type view struct {
	nodes  int  // live nodes, this one included
	used   int  // calls in their windows
	claims int  // their claims, used or not
	active int  // peers with demand
	demand int  // their demand
	short  bool // one of them has used up its claim
}

func (v view) alone() bool { return v.nodes == 1 }

// view returns the reported usage of a key.
func (l *Limiter) view(k *counter, at time.Duration) view {
	v := view{nodes: 1}
	for _, p := range *l.peers.Load() {
		if !p.live(at) {
			continue
		}
		v.nodes++
		i, ok := slices.BinarySearchFunc(p.uses, k.hashed(), func(u use, h uint64) int { return cmp.Compare(u.hash, h) })
		if ok {
			v.add(p.uses[i])
		}
	}
	return v
}

func (v *view) add(u use) {
	v.used += u.used
	v.claims += u.used + u.spare
	v.demand += u.demand
	if u.demand > 0 {
		v.active++
		v.short = v.short || u.spare == 0
	}
}

// peer is the last Usage of another node. It is immutable.
type peer struct {
	node     string
	received time.Duration
	uses     []use // sorted by hash
}

// live reports whether the last Usage of a peer is still valid.
func (p *peer) live(at time.Duration) bool { return at-p.received < peerTimeout }

// use is the usage of one key by one node.
type use struct {
	hash   uint64
	used   int // calls in its window
	spare  int // calls it may still have, reserved against the other nodes
	demand int // 0: none at present
}

// MaxUsage is the maximum size of a Usage in bytes.
const MaxUsage = 64 << 10

// keyUsage is the use of one key with the fullness of its window: if there are too
// many keys, the least full ones are omitted.
type keyUsage struct {
	use
	fullness float64
}

// Usage returns this node's usage for the other nodes of its location, at most
// MaxUsage bytes: if there are more keys, those closest to their limit. It is
// called every Interval. Between two calls this node keeps to the claims it
// sent last.
func (l *Limiter) Usage(now time.Time) []byte {
	at := l.at(now)
	var all []keyUsage
	for i := range l.cells {
		all = l.report(&l.cells[i], at, all)
	}
	if most := (MaxUsage - 1) / mostUse; len(all) > most {
		slices.SortFunc(all, func(a, b keyUsage) int { return cmp.Compare(b.fullness, a.fullness) })
		all = all[:most]
	}
	slices.SortFunc(all, func(a, b keyUsage) int { return cmp.Compare(a.hash, b.hash) })
	return encode(all)
}

// report appends the use of a cell's counters and deletes idle ones.
func (l *Limiter) report(c *cell, at time.Duration, out []keyUsage) []keyUsage {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, k := range c.counters {
		k.log.slide(at, id.period)
		k.claim.exchange(k, l.view(k, at), at)
		if k.idle() {
			delete(c.counters, id)
			continue
		}
		out = append(out, keyUsage{k.use(), k.fullness()})
	}
	return out
}

// use returns the part of a counter that is sent to peers.
func (k *counter) use() use {
	u := use{hash: k.hashed(), used: min(k.log.used, maxCalls), demand: k.claim.reported()}
	if k.claim.held {
		u.spare = max(k.claim.level-k.log.used, 0)
	}
	return u
}

// Limits of what is accepted from peers.
const (
	maxPeers = 64
	maxNode  = 255
)

// Merge stores the Usage of another node in place of its last one. On an error
// nothing changes.
func (l *Limiter) Merge(node string, usage []byte, now time.Time) error {
	if node == "" || len(node) > maxNode {
		return fmt.Errorf("reading usage: node name of %d bytes: allowed are 1 to %d", len(node), maxNode)
	}
	uses, err := decode(usage)
	if err != nil {
		return fmt.Errorf("reading usage of node %q: %w", node, err)
	}
	return l.replace(&peer{node: node, received: l.at(now), uses: uses})
}

// replace stores the Usage of a peer in place of its last one, and removes
// peers that have timed out.
func (l *Limiter) replace(p *peer) error {
	l.changing.Lock()
	defer l.changing.Unlock()
	list := slices.DeleteFunc(slices.Clone(*l.peers.Load()), func(q *peer) bool {
		return q.node == p.node || !q.live(p.received)
	})
	if len(list) >= maxPeers {
		return fmt.Errorf("adding node %q: %d peers already, at most %d are allowed", p.node, len(list), maxPeers)
	}
	list = append(list, p)
	l.peers.Store(&list)
	return nil
}

// The wire format: a version, then for each key its hash and three varints. The
// hashes ascend, so that a key appears only once and can be found by binary
// search.
const (
	version  = 1
	leastUse = 8 + 3
	mostUse  = 8 + 3*binary.MaxVarintLen32
)

func encode(all []keyUsage) []byte {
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

// decode parses a Usage.
func decode(b []byte) ([]use, error) {
	switch {
	case len(b) > MaxUsage:
		return nil, fmt.Errorf("%d bytes: at most %d are allowed", len(b), MaxUsage)
	case len(b) == 0:
		return nil, errors.New("empty: a version is needed")
	case b[0] != version:
		return nil, fmt.Errorf("version %d: allowed is %d", b[0], version)
	}
	b = b[1:]
	out := make([]use, 0, len(b)/leastUse)
	for len(b) > 0 {
		u, rest, err := decodeUse(b)
		if err != nil {
			return nil, err
		}
		if n := len(out); n > 0 && out[n-1].hash >= u.hash {
			return nil, fmt.Errorf("key %x after %x: want them to ascend", u.hash, out[n-1].hash)
		}
		out, b = append(out, u), rest
	}
	return out, nil
}

func decodeUse(b []byte) (u use, rest []byte, err error) {
	if len(b) < leastUse {
		return use{}, nil, fmt.Errorf("%d bytes at the end: a key has at least %d", len(b), leastUse)
	}
	u.hash, b = binary.BigEndian.Uint64(b), b[8:]
	for _, n := range []*int{&u.used, &u.spare, &u.demand} {
		v, size := binary.Uvarint(b)
		if size <= 0 || v > maxCalls {
			return use{}, nil, fmt.Errorf("key %x: a number is cut off or above %d", u.hash, maxCalls)
		}
		*n, b = int(v), b[size:]
	}
	return u, b, nil
}
