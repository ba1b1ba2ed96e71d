package routing

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
)

// add appends an address to the IPv4 or IPv6 list.
func (a *AnswerSet) add(addr netip.Addr) {
	if addr.Is4() {
		a.IPv4 = append(a.IPv4, addr)
	} else {
		a.IPv6 = append(a.IPv6, addr)
	}
}

func (a *AnswerSet) answers() Answers {
	return Answers{CNAME: a.Name != "", IPv4: len(a.IPv4) > 0, IPv6: len(a.IPv6) > 0}
}

// key returns a map key that identifies the contents of the set.
func (a *AnswerSet) key() string {
	b := binary.BigEndian.AppendUint16(nil, uint16(a.Location))
	for _, e := range a.Endpoints {
		b = binary.BigEndian.AppendUint32(b, uint32(e))
	}
	// The name needs no delimiter, because an answer with a name has no addresses.
	b = append(b, a.Name...)
	b = append(b, byte(len(a.IPv4)))
	for _, addr := range a.IPv4 {
		b = append(b, addr.AsSlice()...)
	}
	for _, addr := range a.IPv6 {
		b = append(b, addr.AsSlice()...)
	}
	return string(b)
}

// setTable deduplicates and assigns IDs to the DNS answers that are computed at run time. It is
// copied on write, so published snapshots never see it change.
type setTable struct {
	first SetID // id of sets[0]
	sets  []AnswerSet
	byKey map[string]SetID
	// owned is true if sets and byKey are not shared with a published snapshot, and so may be
	// modified.
	owned bool
}

func (t *setTable) intern(set AnswerSet) SetID {
	key := set.key()
	if id, ok := t.byKey[key]; ok {
		return id
	}
	if !t.owned {
		t.sets, t.byKey, t.owned = slices.Clone(t.sets), maps.Clone(t.byKey), true
	}
	if t.byKey == nil {
		t.byKey = map[string]SetID{}
	}
	id := t.first + SetID(len(t.sets))
	t.sets = append(t.sets, set)
	t.byKey[key] = id
	return id
}

// member is an address or host name that can appear in a DNS answer.
type member struct {
	addr netip.Addr
	// host is the member's host name. If it is set, addr is unused.
	host string

	endpoint EndpointID
	hash     uint64
	// warmup limits a newly healthy gateway to warmup/WarmupSteps of its normal share of answers.
	// Zero means no limit.
	warmup uint8
}

// family returns the address family of m. Host names serve both families, but are stored under
// IPv4.
func (m *member) family() Family {
	if m.host != "" {
		return IPv4
	}
	return familyOf(m.addr)
}

// label returns the host name or the address.
func (m *member) label() string {
	if m.host != "" {
		return m.host
	}
	return m.addr.String()
}

// ring is a circular list of the addresses of one family, in a fixed pseudorandom order. Each DNS
// answer consists of consecutive entries of the list.
type ring []member

// newRing sorts members by hash, in place, and returns them as a circular list. If all members are
// warming up, it lifts their traffic limits, because no other member could take the traffic.
func newRing(members []member) ring {
	if !slices.ContainsFunc(members, func(m member) bool { return m.warmup == 0 }) {
		for i := range members {
			members[i].warmup = 0
		}
	}
	slices.SortFunc(members, func(a, b member) int {
		return cmp.Or(cmp.Compare(a.hash, b.hash), a.addr.Compare(b.addr))
	})
	return members
}

// steps returns how many variants of each DNS answer are needed. Normally there is one. While a
// newly healthy gateway warms up, there are WarmupSteps variants. Only some of them include the
// gateway, which reduces its share of traffic.
func (r ring) steps() int {
	if slices.ContainsFunc(r, func(m member) bool { return m.warmup > 0 }) {
		return WarmupSteps
	}
	return 1
}

// answers returns the number of DNS answers to precompute from the address list r, if each answer
// holds at most size addresses. There is one for each starting position, or just one if all
// addresses fit. The number is multiplied by WarmupSteps while a gateway warms up.
func (r ring) answers(size int) int {
	if len(r) <= size {
		return min(1, len(r)) * r.steps()
	}
	return len(r) * r.steps()
}

// window fills set with the i-th DNS answer, which consists of up to size consecutive entries of
// the circular list r. i must be less than r.answers(size). A gateway that is warming up is left
// out of some answers.
func (r ring) window(set *AnswerSet, i, size int) {
	steps := r.steps()
	start, step := i/steps, i%steps
	for k := range r {
		m := r[(start+k)%len(r)]
		if m.warmup > 0 && step >= int(m.warmup) {
			continue
		}
		if size--; size < 0 {
			return
		}
		if m.host != "" {
			set.Name = m.host
		} else {
			set.add(m.addr)
		}
		if set.Location == NoLocation && !slices.Contains(set.Endpoints, m.endpoint) {
			set.Endpoints = append(set.Endpoints, m.endpoint)
		}
	}
}

// rings holds the circular lists of IPv4 and IPv6 addresses from which DNS answers are taken. size
// is the maximum number of addresses of one family in an answer.
type rings struct {
	ring     [2]ring
	size     int
	location LocationID
}

// family returns f, or the other address family if f has no addresses. The fallback is safe because
// the name server has already rejected queries for a family that the profile lacks.
func (r *rings) family(f Family) Family {
	if len(r.ring[f]) == 0 {
		return 1 - f
	}
	return f
}

// set builds the i-th of the possible DNS answers for address family f. An answer for a location's
// gateways also includes addresses of the other family, for the address hints in HTTPS records.
func (r *rings) set(f Family, i int) AnswerSet {
	set := AnswerSet{Location: r.location}
	for g := range r.ring {
		switch {
		case Family(g) == f:
			r.ring[g].window(&set, i, r.size)
		case r.location != NoLocation && len(r.ring[g]) > 0:
			r.ring[g].window(&set, i%r.ring[g].answers(r.size), r.size)
		}
	}
	return set
}

// intern stores every possible DNS answer for address family f in t, and returns their IDs.
func (r *rings) intern(t *setTable, f Family) []SetID {
	var ids []SetID
	for i := range r.ring[f].answers(r.size) {
		ids = append(ids, t.intern(r.set(f, i)))
	}
	return ids
}
