package rtt

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"strings"

	"meridian/routing"
)

// Prefix lengths of the address blocks into which neighbouring networks are grouped.
const (
	blockBitsIPv4 = 16
	blockBitsIPv6 = 32
)

// prefixKey packs an IP prefix into 64 bits: one byte for the address family, six for the address
// and one for the length. The length is at most 24 for IPv4 and 48 for IPv6. Zero means no prefix.
type prefixKey uint64

const (
	familyIPv4 prefixKey = 1 << 56
	familyIPv6 prefixKey = 2 << 56
)

// packPrefix converts p to a prefixKey. A prefix longer than /24 (IPv6: /48) is shortened to that
// length.
func packPrefix(p netip.Prefix) prefixKey {
	if !p.IsValid() {
		return 0
	}
	addr, bits := p.Addr(), p.Bits()
	if addr.Is4In6() && bits >= 96 {
		addr, bits = addr.Unmap(), bits-96
	}
	if addr.Is4() {
		b := addr.As4()
		return (familyIPv4 | prefixKey(binary.BigEndian.Uint32(b[:]))<<24).truncate(min(bits, NetworkBitsIPv4))
	}
	b := addr.As16()
	return (familyIPv6 | prefixKey(binary.BigEndian.Uint64(b[:])>>8)).truncate(min(bits, NetworkBitsIPv6))
}

func (k prefixKey) unpack() netip.Prefix {
	if k == 0 {
		return netip.Prefix{}
	}
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(k)>>8<<16)
	if k.is4() {
		return netip.PrefixFrom(netip.AddrFrom4([4]byte(b[:4])), k.bits())
	}
	return netip.PrefixFrom(netip.AddrFrom16(b), k.bits())
}

func (k prefixKey) bits() int { return int(k & 0xff) }
func (k prefixKey) is4() bool { return k&familyIPv4 != 0 }

// isNetwork reports whether the prefix is a /24 or a /48.
func (k prefixKey) isNetwork() bool {
	return k.is4() && k.bits() == NetworkBitsIPv4 || k.bits() == NetworkBitsIPv6
}

// truncate returns the prefix of the given length that contains k.
func (k prefixKey) truncate(bits int) prefixKey {
	return k>>(56-bits)<<(56-bits) | prefixKey(bits)
}

// block returns the IPv4 /16 or IPv6 /32 that contains k. A wider prefix is returned unchanged.
func (k prefixKey) block() prefixKey {
	if k.is4() {
		return k.truncate(min(k.bits(), blockBitsIPv4))
	}
	return k.truncate(min(k.bits(), blockBitsIPv6))
}

// prefixLengths records which prefix lengths are in use, as one set of bits for
// each address family.
type prefixLengths struct{ ipv4, ipv6 uint64 }

func (l *prefixLengths) add(k prefixKey) {
	switch {
	case k.is4():
		l.ipv4 |= 1 << k.bits()
	case k != 0:
		l.ipv6 |= 1 << k.bits()
	}
}

// upTo returns a bit set of the recorded prefix lengths that do not exceed the length of k.
func (l prefixLengths) upTo(k prefixKey) uint64 {
	switch {
	case k == 0:
		return 0
	case k.is4():
		return l.ipv4 & (2<<k.bits() - 1)
	}
	return l.ipv6 & (2<<k.bits() - 1)
}

// areaKey packs an Area into six bytes for the geographic code and two for the grid cell.
type areaKey uint64

func packArea(a Area) areaKey {
	var b [8]byte
	copy(b[:6], a.Code)
	return areaKey(binary.BigEndian.Uint64(b[:])) | areaKey(a.Cell)
}

func (k areaKey) unpack() Area {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(k))
	return Area{routing.GeoCode(strings.TrimRight(string(b[:6]), "\x00")), Cell(k)}
}

// code returns a copy of k that holds only the geographic code, with the grid cell set to zero.
func (k areaKey) code() areaKey { return k >> 16 << 16 }

// codeParents maps each geographic code to the one that contains it. Unlike
// GeoCode.Parent, a lookup in it is fast and does not allocate.
func codeParents() map[areaKey]areaKey {
	parents := map[areaKey]areaKey{}
	for queue := []routing.GeoCode{routing.World}; len(queue) > 0; queue = queue[1:] {
		for _, child := range routing.GeoChildren(queue[0]) {
			parents[packArea(Area{Code: child})] = packArea(Area{Code: queue[0]})
			queue = append(queue, child)
		}
	}
	return parents
}

// scopeKey identifies an entry of a table.
type scopeKey struct {
	prefix prefixKey
	area   areaKey
	kind   Kind
}

func packScope(s Scope, kind Kind) scopeKey {
	return scopeKey{packPrefix(s.Network), packArea(s.Area), kind}
}

func (k scopeKey) unpack() Scope { return Scope{k.prefix.unpack(), k.area.unpack()} }

func (k scopeKey) compare(other scopeKey) int {
	if k.prefix != other.prefix {
		return cmp.Compare(k.prefix, other.prefix)
	}
	return cmp.Or(cmp.Compare(k.area, other.area), cmp.Compare(k.kind, other.kind))
}

// locationID is the number that a nameList assigns to a location's name. Unlike a
// routing.LocationID, it stays the same when locations are added or removed. Zero means no
// location.
type locationID uint16

// Limits of a nameList.
const (
	maxNames      = 1<<16 - 1
	maxNameLength = 255
)

// nameList assigns IDs to the names of locations.
type nameList struct {
	// names[id-1] is the name of the location with that ID.
	names []routing.LocationName
	ids   map[routing.LocationName]locationID
}

// id returns the ID of a name and adds the name if it is new. It returns zero if
// the name is empty or too long, or if the list is full.
func (l *nameList) id(name routing.LocationName) locationID {
	id, ok := l.ids[name]
	if ok || name == "" || len(name) > maxNameLength || len(l.names) == maxNames {
		return id
	}
	if l.ids == nil {
		l.ids = map[routing.LocationName]locationID{}
	}
	l.names = append(l.names, name)
	l.ids[name] = locationID(len(l.names))
	return locationID(len(l.names))
}

func (l *nameList) name(id locationID) routing.LocationName {
	if id == 0 {
		return ""
	}
	return l.names[id-1]
}

// ranking lists up to MaxPreferred locations, the best first. Unused elements are zero and come
// last.
type ranking [MaxPreferred]locationID

func (r ranking) empty() bool { return r[0] == 0 }

// add appends a location, unless the ranking has it already or is full.
func (r ranking) add(id locationID) ranking {
	for i, have := range r {
		if have == 0 || have == id {
			r[i] = id
			break
		}
	}
	return r
}

// then returns r followed by the locations of other, skipping duplicates and any that do not fit.
func (r ranking) then(other ranking) ranking {
	for _, id := range other {
		r = r.add(id)
	}
	return r
}

// head returns the first n locations.
func (r ranking) head(n int) ranking {
	clear(r[n:])
	return r
}
