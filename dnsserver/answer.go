package dnsserver

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/dnswire"
	"meridian/routing"
)

// answer is an AnswerSet with its records packed; missing ones are nil.
type answer struct {
	name  *rrset    // CNAME
	addrs [2]*rrset // by routing.Family
	lasts Lifetime  // of the addresses; nil: the profile's TTL applies
	https *binding
	from  routing.AnswerSet
}

// answersPage is the number of answers in a page: adding one copies a page at
// most.
const answersPage = 256

// answers are all answers, by SetID. Those of a View are never changed; the
// next View shares all pages but the last.
type answers [][]answer

func (a answers) at(id routing.SetID) *answer { return &a[id/answersPage][id%answersPage] }

func (a answers) len() int {
	if len(a) == 0 {
		return 0
	}
	return (len(a)-1)*answersPage + len(a[len(a)-1])
}

// addAnswers packs the answer sets that v does not have yet.
func (v *View) addAnswers() error {
	snapshot := v.content.Snapshot
	if snapshot == nil || v.answers.len() == snapshot.Sets() {
		return nil
	}
	known := v.answers.len()
	v.answers = slices.Clone(v.answers)
	if last := len(v.answers) - 1; last >= 0 {
		v.answers[last] = slices.Clip(v.answers[last]) // appending copies: it may be another View's
	}
	for id := known; id < snapshot.Sets(); id++ {
		a, err := newAnswer(snapshot.Set(routing.SetID(id)), &v.content)
		if err != nil {
			return fmt.Errorf("building answer %d: %w", id, err)
		}
		if id%answersPage == 0 {
			v.answers = append(v.answers, nil)
		}
		last := len(v.answers) - 1
		v.answers[last] = append(v.answers[last], a)
	}
	return nil
}

func newAnswer(set routing.AnswerSet, c *Content) (answer, error) {
	a := answer{from: set}
	if set.Name != "" {
		target, err := dnswire.ParseName(set.Name)
		if err != nil {
			return answer{}, err
		}
		a.name = &rrset{rrtype: dns.TypeCNAME}
		a.name.add(target.AppendWire(nil), -1, nil)
		return a, nil
	}
	for _, addr := range set.IPv4 {
		a.ensure(routing.IPv4, dns.TypeA).add(addr.AsSlice(), -1, nil)
	}
	for _, addr := range set.IPv6 {
		a.ensure(routing.IPv6, dns.TypeAAAA).add(addr.AsSlice(), -1, nil)
	}
	a.https = newBinding(set, c)
	if len(set.Endpoints) == 1 { // addresses of a flattened name never share a set
		a.lasts = c.Lifetimes[set.Endpoints[0]]
	}
	return a, nil
}

// ttl returns the time to live of a profile's answer to a query of a type; that
// of an HTTPS record bounds its hints of both families.
func (a *answer) ttl(profile uint32, rrtype uint16, now time.Time) uint32 {
	if a.lasts == nil {
		return profile
	}
	for f, s := range a.addrs {
		if s != nil && (s.rrtype == rrtype || rrtype == dns.TypeHTTPS) {
			profile = min(profile, a.lasts.Left(routing.Family(f), now))
		}
	}
	return profile
}

func (a *answer) ensure(f routing.Family, rrtype uint16) *rrset {
	if a.addrs[f] == nil {
		a.addrs[f] = &rrset{rrtype: rrtype}
	}
	return a.addrs[f]
}

// recordHead is the length of a record between its owner and its data.
const recordHead = 10

// rrset is an RRset with its records packed: type, class, TTL, length and data
// of each. The owner is written per reply, since it may be the name in the
// query (wildcards) or a pointer into the question.
type rrset struct {
	rrtype uint16
	ttl    uint32 // seconds
	count  int
	bodies []byte
	// pointers are the offsets in bodies of compression pointers to the zone's
	// origin, ascending. Where the origin stands depends on the question.
	pointers []int

	room [32]byte // backs bodies while they are one address, so that they are read with the set
}

// add appends a record. Of data, octets from nameAt on are a name (two names,
// for a SOA) that may be compressed (RFC 3597 §4); -1 where there is none.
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

// addRecord packs a static record. Duplicates are dropped (RFC 2181 §5).
func (s *rrset) addRecord(rr dns.RR, origin []byte) error {
	data, err := dnswire.RData(rr)
	if err != nil {
		return err
	}
	probe := rrset{rrtype: s.rrtype, ttl: s.ttl}
	probe.add(data, nameOffset(s.rrtype), origin)
	for off := 0; off < len(s.bodies); off += s.bodySize(off) {
		if bytes.Equal(s.bodies[off:off+s.bodySize(off)], probe.bodies) {
			return nil
		}
	}
	s.add(data, nameOffset(s.rrtype), origin)
	return nil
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

// size returns the octets the set takes in a reply.
func (s *rrset) size(o owner) int { return s.count*(len(o.prefix)+2) + len(s.bodies) }

// owner is the name before each record of a set: labels, and a pointer to the
// rest of the name.
type owner struct {
	prefix  []byte
	pointer uint16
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

// Keys of service parameters (RFC 9460 §14.3.2).
const (
	keyALPN     = 1
	keyPort     = 3
	keyIPv4Hint = 4
	keyIPv6Hint = 6
)

const httpsPort = 443

func (b ServiceBinding) port() uint16 { return cmp.Or(b.Port, httpsPort) }

// binding is the data of an HTTPS record in parts: a reply has the hints of the
// families that the profile answers.
type binding struct {
	head  []byte    // priority, target, alpn, port
	hints [2][]byte // by routing.Family; empty: no such hint
}

// newBinding returns the data of an answer set's HTTPS record, nil if it has
// none: some endpoint has no TLS listener, or they disagree on the port or have
// no protocol in common.
func newBinding(set routing.AnswerSet, c *Content) *binding {
	shared, ok := sharedBinding(set, c)
	if !ok || len(shared.ALPN) == 0 {
		return nil
	}
	var alpn []byte // character strings (RFC 9460 §7.1.1)
	for _, id := range shared.ALPN {
		alpn = append(append(alpn, byte(len(id))), id...)
	}
	b := &binding{head: []byte{0, 1, 0}} // ServiceMode, priority 1, target: the owner itself
	b.head = appendParam(b.head, keyALPN, alpn)
	if shared.port() != httpsPort {
		b.head = appendParam(b.head, keyPort, binary.BigEndian.AppendUint16(nil, shared.port()))
	}
	b.hints[routing.IPv4] = appendHints(keyIPv4Hint, set.IPv4)
	b.hints[routing.IPv6] = appendHints(keyIPv6Hint, set.IPv6)
	return b
}

// sharedBinding returns the binding that all endpoints of a set have in common.
func sharedBinding(set routing.AnswerSet, c *Content) (shared ServiceBinding, ok bool) {
	if set.Location != routing.NoLocation {
		shared, ok = c.LocationHTTPS[set.Location]
		return shared, ok
	}
	for i, e := range set.Endpoints {
		b, known := c.HTTPS[e]
		switch {
		case !known, i > 0 && b.port() != shared.port():
			return ServiceBinding{}, false
		case i == 0:
			shared = ServiceBinding{ALPN: slices.Clone(b.ALPN), Port: b.Port}
		default:
			shared.ALPN = slices.DeleteFunc(shared.ALPN, func(id string) bool { return !slices.Contains(b.ALPN, id) })
		}
	}
	return shared, len(set.Endpoints) > 0
}

func appendParam(b []byte, key uint16, value []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, key)
	b = binary.BigEndian.AppendUint16(b, uint16(len(value)))
	return append(b, value...)
}

func appendHints(key uint16, addrs []netip.Addr) []byte {
	if len(addrs) == 0 {
		return nil
	}
	var list []byte
	for _, addr := range addrs {
		list = append(list, addr.AsSlice()...)
	}
	return appendParam(nil, key, list)
}

// secureProfiles returns which profiles may have an HTTPS record at all. For
// others it is denied to every client.
func (v *View) secureProfiles() []bool {
	plan := v.plan()
	if plan == nil || len(v.content.HTTPS)+len(v.content.LocationHTTPS) == 0 {
		return nil
	}
	secure := make([]bool, len(plan.Profiles))
	// A nested profile may come before or after its parent: repeat until no more
	// are found.
	for more := true; more; {
		more = false
		id := routing.EndpointID(0)
		for p := range plan.Profiles {
			for i := range plan.Profiles[p].Endpoints {
				if !secure[p] && v.secureTarget(secure, &plan.Profiles[p].Endpoints[i].Target, id) {
					secure[p], more = true, true
				}
				id++
			}
		}
	}
	return secure
}

func (v *View) secureTarget(secure []bool, t *routing.Target, id routing.EndpointID) bool {
	switch t.Kind {
	case routing.TargetProfile:
		child, ok := v.content.Snapshot.ProfileID(t.Profile)
		return ok && secure[child]
	case routing.TargetLocation, routing.TargetGateway:
		location, ok := v.content.Snapshot.LocationID(t.Location)
		_, bound := v.content.LocationHTTPS[location]
		return ok && bound
	case routing.TargetName, routing.TargetAddress:
	}
	_, bound := v.content.HTTPS[id]
	return bound
}
