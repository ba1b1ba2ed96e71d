package quota

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"meridian/internal/binread"
)

// format is the first byte of a message. Each counter follows as its hash, and varints for
// the end of its window, its limit and its number of shares. A share is eight bytes for the
// node and three varints.
const format = 1

// Recent returns this node's shares of the counters that it has added to since the last
// call, or nil if there are none.
func (s *Store) Recent() []byte {
	out := []byte{format}
	s.eachShard(func(h *shard) {
		for id, c := range h.recent {
			i := c.indexOf(s.node)
			out = appendCounter(out, id, c.limit, c.shares[i:i+1])
		}
		clear(h.recent)
	})
	if len(out) == 1 {
		return nil
	}
	return out
}

// Since returns the counters that have changed after a version, and the version to pass
// next time. Version 0 gives all counters.
func (s *Store) Since(version uint64) (data []byte, next uint64) {
	data, next = []byte{format}, s.Version()
	s.eachShard(func(h *shard) {
		for id, c := range h.counters {
			if c.version > version {
				data = appendCounter(data, id, c.limit, c.shares)
			}
		}
	})
	return data, next
}

func appendCounter(out []byte, id ID, limit int64, shares []share) []byte {
	out = appendNumbers(append(out, id.hash[:]...), id.end, limit, int64(len(shares)))
	for _, s := range shares {
		out = appendNumbers(binary.BigEndian.AppendUint64(out, s.node), s.run, s.earlier, s.current)
	}
	return out
}

func appendNumbers(out []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		out = binary.AppendUvarint(out, uint64(n))
	}
	return out
}

// Merge reads the result of Recent or Since. If the data is damaged, the counters before
// the damage are still merged.
func (s *Store) Merge(data []byte, now time.Time) error {
	if len(data) == 0 || data[0] != format {
		return fmt.Errorf("reading quota counters: the data is not in format %d", format)
	}
	d := binread.Reader{Rest: data[1:]}
	value := func() int64 { return int64(d.AtMost(MaxValue)) }
	var c counter
	for len(d.Rest) > 0 {
		id := ID{hash: [hashSize]byte(d.Bytes(hashSize)), end: value()}
		c.limit, c.shares = value(), c.shares[:0]
		for range d.AtMost(sharesPerShard) {
			c.shares = append(c.shares, share{binary.BigEndian.Uint64(d.Bytes(8)), value(), value(), value()})
		}
		if d.Failed {
			return errors.New("reading quota counters: a counter is truncated or out of range")
		}
		if !id.expired(now) {
			s.merge(id, &c)
		}
	}
	return nil
}
