package dnsserver

import (
	"slices"

	"github.com/miekg/dns"
)

// maxLabel is the length limit of a label (RFC 1035 §2.3.4).
const maxLabel = 63

// proveDenial adds the NSEC record of a negative answer. With compact denial of existence
// (RFC 9824), every name appears to exist, and its NSEC record covers no other name.
func (x *exchange) proveDenial(ttl uint32) {
	if x.node != nil || !x.query.edns.compactOK {
		x.rcode = rcodeSuccess
	}
	x.add(sectionAuthority, x.nsec(x.node, x.owner, x.query.rrtype), x.owner, ttl)
}

// proveDelegation adds the DS set of a delegation to a referral, or the proof that it has none.
func (x *exchange) proveDelegation(n *node, o owner) bool {
	s := n.set(dns.TypeDS)
	if s == nil {
		s = x.nsec(n, o, dns.TypeDS)
	}
	return x.add(sectionAuthority, s, o, s.ttl)
}

// nsec returns the NSEC record of a name, without the denied type. n is nil if the name does
// not exist. The result is valid until x.scratch is used again.
func (x *exchange) nsec(n *node, o owner, denied uint16) *rrset {
	var nameRoom, nextRoom [maxName]byte
	var typeRoom [16]uint16
	var bitmapRoom [64]byte
	delegated := n != nil && (n.cut != nil || n.zone != x.zone)
	types := append(typeRoom[:0], dns.TypeRRSIG, dns.TypeNSEC)
	switch {
	case n == nil:
		types = append(types, dns.TypeNXNAME)
	case delegated:
		types = append(types, dns.TypeNS)
	default:
		types = slices.DeleteFunc(x.appendTypes(types, n, denied), func(t uint16) bool { return t == denied })
	}
	s := &x.scratch
	s.reset(dns.TypeNSEC)
	s.ttl = x.zone.soa.ttl // RFC 9077
	next := appendSuccessor(nextRoom[:0], x.appendOwner(nameRoom[:0], o), len(x.zone.origin), delegated)
	s.addParts(next, appendTypeBitmap(bitmapRoom[:0], types))
	return s
}

// appendTypes appends the types that a name has or can get. Resolvers use a cached NSEC record
// to deny other types to other clients (RFC 8198), so a profile lists all address types,
// whatever its endpoints and their health are now.
func (x *exchange) appendTypes(types []uint16, n *node, denied uint16) []uint16 {
	for _, s := range n.sets {
		types = append(types, s.rrtype)
	}
	if n.isApex() {
		types = append(types, dns.TypeDNSKEY)
		if x.keys.cds.count > 0 {
			types = append(types, dns.TypeCDS, dns.TypeCDNSKEY)
		}
	}
	switch {
	case !n.dynamic:
		return types
	case denied == dns.TypeNone && x.view.content.Snapshot.Answers(n.profile).CNAME: // not allowed in a denial (RFC 6840 §4.3)
		return append(types, dns.TypeCNAME)
	}
	return append(types, dns.TypeA, dns.TypeAAAA, dns.TypeHTTPS)
}

// appendTypeBitmap sorts types and appends their bitmap (RFC 4034 §4.1.2).
func appendTypeBitmap(b []byte, types []uint16) []byte {
	slices.Sort(types)
	block := -1 // offset of the current window in b
	for _, t := range types {
		window, index := byte(t>>8), byte(t)/8
		if block < 0 || b[block] != window {
			block, b = len(b), append(b, window, 0)
		}
		for b[block+1] <= index {
			b = append(b, 0)
			b[block+1]++
		}
		b[len(b)-1] |= 0x80 >> (t % 8)
	}
	return b
}

// appendSuccessor appends the next possible name in canonical order (RFC 4471 §3.1.2),
// optionally skipping the names below the given one. After the last name comes the apex.
func appendSuccessor(b, name []byte, originSize int, skipChildren bool) []byte {
	if !skipChildren && len(name)+2 <= maxName {
		return append(append(b, 1, 0), name...)
	}
	for ; len(name) > originSize; name = parentName(name) {
		label, last := name[1:1+name[0]], byte(0)
		if len(label) == maxLabel || len(name) == maxName {
			for len(label) > 0 && label[len(label)-1] == 0xFF {
				label = label[:len(label)-1]
			}
			if len(label) == 0 {
				continue
			}
			label, last = label[:len(label)-1], label[len(label)-1]+1
			if last == 'A' { // upper-case letters sort as lower-case ones
				last = 'Z' + 1
			}
		}
		b = append(append(b, byte(len(label)+1)), label...)
		return append(append(b, last), parentName(name)...)
	}
	return append(b, name...)
}
