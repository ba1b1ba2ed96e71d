package dnsserver

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// recordHead is the length of a record between its owner and its data.
const recordHead = 10

// rrset is an RRset with its records packed: type, class, TTL, length and data
// of each. The owner is written per reply, since it may be the name in the
// query (wildcards) or a pointer into the question.
type rrset struct {
	rrtype uint16
	ttl    uint32      // seconds
	used   atomic.Bool // for View.TakeUsed
	count  int
	bodies []byte
	// pointers holds the ascending offsets in bodies of compression pointers to the zone's
	// origin. They are patched for each reply, because the origin's position depends on the
	// question.
	pointers []int

	room [32]byte // inline storage for bodies that fit, which saves a cache miss
}

// add appends a record. data[nameAt:] is a name (two names for an SOA record) that may
// be compressed (RFC 3597 §4). nameAt is -1 if there is no such name.
func (s *rrset) add(data []byte, nameAt int, origin []byte) {
	if s.count++; s.bodies == nil {
		s.bodies = s.room[:0]
	}
	s.bodies = binary.BigEndian.AppendUint16(s.bodies, s.rrtype)
	s.bodies = binary.BigEndian.AppendUint16(s.bodies, dns.ClassINET)
	s.bodies = binary.BigEndian.AppendUint32(s.bodies, s.ttl)
	s.bodies = append(s.bodies, 0, 0)
	start := len(s.bodies)
	if nameAt < 0 {
		s.bodies = append(s.bodies, data...)
	} else {
		s.bodies = append(s.bodies, data[:nameAt]...)
		data = s.addName(data[nameAt:], origin)
		if s.rrtype == dns.TypeSOA {
			data = s.addName(data, origin)
		}
		s.bodies = append(s.bodies, data...)
	}
	binary.BigEndian.PutUint16(s.bodies[start-2:], uint16(len(s.bodies)-start))
}

// addName appends the name at the start of data, its tail replaced by a pointer
// where that is the origin, and returns the rest of data.
func (s *rrset) addName(data, origin []byte) []byte {
	end := nameEnd(data, 0)
	if end < 0 {
		s.bodies = append(s.bodies, data...)
		return nil
	}
	name, rest := data[:end], data[end:]
	cut := end - len(origin)
	if len(origin) < 3 || cut < 0 || !below(appendLower(nil, name), origin) {
		s.bodies = append(s.bodies, name...)
		return rest
	}
	s.bodies = append(s.bodies, name[:cut]...)
	s.pointers = append(s.pointers, len(s.bodies))
	s.bodies = append(s.bodies, 0, 0)
	return rest
}

// reset empties a set to use it again for another record.
func (s *rrset) reset(rrtype uint16) {
	s.rrtype, s.ttl, s.count = rrtype, 0, 0
	s.bodies, s.pointers = s.bodies[:0], s.pointers[:0]
}

// addParts appends a record whose data is the concatenation of the parts.
func (s *rrset) addParts(parts ...[]byte) {
	s.add(nil, -1, nil)
	start := len(s.bodies)
	for _, p := range parts {
		s.bodies = append(s.bodies, p...)
	}
	binary.BigEndian.PutUint16(s.bodies[start-2:], uint16(len(s.bodies)-start))
}

// addRecord packs a record, unless it is a duplicate.
func (s *rrset) addRecord(rr dns.RR, origin []byte) error {
	data, err := dnswire.RData(rr)
	if err == nil {
		s.addDistinct(data, origin)
	}
	return err
}

// addDistinct adds the data of a record, which it may change. Duplicates are dropped (RFC 2181 §5).
func (s *rrset) addDistinct(data, origin []byte) {
	if s.rrtype == dns.TypeSVCB || s.rrtype == dns.TypeHTTPS {
		lowerServiceTarget(data)
	}
	end, pointers := len(s.bodies), len(s.pointers)
	s.add(data, nameOffset(s.rrtype), origin)
	for off := 0; off < end; off += s.bodySize(off) {
		if bytes.Equal(s.bodies[off:off+s.bodySize(off)], s.bodies[end:]) {
			s.bodies, s.pointers, s.count = s.bodies[:end], s.pointers[:pointers], s.count-1
			return
		}
	}
}

// lowerServiceTarget puts the target name in the data of an SVCB or HTTPS record in lower
// case. PowerDNS Recursor 4.8 rejects the signature otherwise.
func lowerServiceTarget(data []byte) {
	if end := nameEnd(data, 2); end > 0 {
		copy(data[2:], appendLower(nil, data[2:end]))
	}
}

// nameOffset returns where a record's data has a name that may be compressed:
// only in the types of RFC 1035.
func nameOffset(rrtype uint16) int {
	switch rrtype {
	case dns.TypeNS, dns.TypeCNAME, dns.TypePTR, dns.TypeSOA:
		return 0
	case dns.TypeMX:
		return 2
	}
	return -1
}

// bodySize returns the length of the body at s.bodies[off:].
func (s *rrset) bodySize(off int) int {
	return recordHead + int(binary.BigEndian.Uint16(s.bodies[off+8:]))
}

// holds reports whether a record of the set has these data.
func (s *rrset) holds(data []byte) bool {
	for off := 0; off < len(s.bodies); off += s.bodySize(off) {
		if string(s.bodies[off+recordHead:off+s.bodySize(off)]) == string(data) {
			return true
		}
	}
	return false
}

// equal reports whether two sets have the same data, in any order.
func (s *rrset) equal(o *rrset) bool {
	for off := 0; off < len(o.bodies); off += o.bodySize(off) {
		if !s.holds(o.bodies[off+recordHead : off+o.bodySize(off)]) {
			return false
		}
	}
	return s.count == o.count
}

// size returns the size of the set in a reply, in bytes.
func (s *rrset) size(o owner) int { return s.count*(len(o.prefix)+2) + len(s.bodies) }

// owner is the name before each record of a set: labels, and a pointer to the
// rest of the name.
type owner struct {
	prefix  []byte
	pointer uint16

	synthesized bool // the client chose the name, which does not exist or matches a wildcard
}

// appendTo appends the set to a reply in which a pointer to the zone's origin
// is origin.
func (s *rrset) appendTo(b []byte, o owner, ttl uint32, origin uint16) []byte {
	next := 0
	for off := 0; off < len(s.bodies); {
		end := off + s.bodySize(off)
		b = append(b, o.prefix...)
		b = binary.BigEndian.AppendUint16(b, o.pointer)
		at := len(b)
		b = append(b, s.bodies[off:end]...)
		binary.BigEndian.PutUint32(b[at+4:], ttl)
		for ; next < len(s.pointers) && s.pointers[next] < end; next++ {
			binary.BigEndian.PutUint16(b[at+s.pointers[next]-off:], origin)
		}
		off = end
	}
	return b
}
