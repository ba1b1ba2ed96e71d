package routing

import "net/netip"

// Family is the address family that a query asks for.
type Family uint8

const (
	IPv4 Family = iota
	IPv6
)

// Client identifies the network that a DNS query comes from.
type Client struct {
	// Addr is the address from the query's EDNS Client Subnet (ECS) option, or the resolver's
	// address if Bits is 0. It must not be IPv4-mapped.
	Addr netip.Addr
	// Bits is the source prefix length of the ECS option, or 0 if the query has none.
	Bits uint8
}

// Query holds the parts of a DNS query that Decide needs to choose an answer.
type Query struct {
	Profile ProfileID
	Family  Family
	Client  Client
	// Resolver is the address that sent the query, if it is known. It locates a client whose subnet
	// is unroutable (position.go). It must not be IPv4-mapped.
	Resolver netip.Addr
	// Draw is a uniform random number. All random choices for this query are derived from it.
	Draw uint64

	// NoExploration prevents the client from being sent to another location to measure latency. A
	// Draw of 0 has the same effect.
	NoExploration bool
}

// SetID identifies an AnswerSet in a Snapshot. IDs are stable across the snapshots of one Structure
// until Snapshot.Generation changes.
type SetID uint32

// NoSet is the SetID of a decision without an answer.
const NoSet SetID = 1<<31 - 1

// Decision is the outcome of a Query.
type Decision struct {
	Set SetID
	TTL uint32 // seconds
	// Scope is the prefix length of the client network for which the answer may be cached (the EDNS
	// Client Subnet scope). It is 0 if the query has no client subnet.
	Scope uint8

	Reason Reason

	Explored bool // true if the client is sent to another location to measure its latency
}

// Reason explains why a decision has its answer, or has none.
type Reason uint8

const (
	// ReasonAvailable means that an available endpoint was chosen.
	ReasonAvailable Reason = iota
	// ReasonDrill means that the chosen endpoint is drained or in a failover drill, but no better
	// one was available.
	ReasonDrill
	// ReasonFailOpen means that all endpoints the client may use are down, so one is returned
	// anyway.
	ReasonFailOpen
	// ReasonNoMatch means that the answer is empty because no usable endpoint is mapped to the
	// client.
	ReasonNoMatch
	// ReasonNoAddress means that the answer is empty because no enabled endpoint has a known
	// address.
	ReasonNoAddress
	// ReasonOff means that the answer is empty because the profile or all its endpoints are
	// disabled.
	ReasonOff
	// ReasonNoMajority means that the query fails because the endpoints have the role NoMajority.
	ReasonNoMajority
)

// String returns the reason in snake_case, as metrics and traces show it.
func (r Reason) String() string {
	return [...]string{"available", "drill", "fail_open", "no_match", "no_address", "off", "no_majority"}[r]
}

// MarshalText implements encoding.TextMarshaler.
func (r Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// AnswerSet is the content of an answer: either a name (CNAME) or addresses.
// Sets are interned: equal SetIDs mean equal sets.
type AnswerSet struct {
	// Name is the fully qualified CNAME target, or empty if the answer consists of addresses.
	Name string

	IPv4 []netip.Addr
	IPv6 []netip.Addr

	// Location is the location whose gateways make up the answer. Profiles that point to the same
	// location share its answers. For any other answer, Location is NoLocation and Endpoints lists
	// the endpoints that are returned.
	Location  LocationID
	Endpoints []EndpointID
}

// NoLocation is used in place of a LocationID when the location is absent or unknown.
const NoLocation LocationID = 1<<16 - 1

// Answers lists the record types that a profile returns. They are the same for all clients. Queries
// for other types get NODATA.
type Answers struct {
	CNAME      bool // every query type is answered with a CNAME
	IPv4, IPv6 bool
}

// maxNegativeTTL is the maximum TTL, in seconds, of an empty answer with ReasonNoMatch or
// ReasonNoAddress.
const maxNegativeTTL = 10

// Decide chooses the answer to q and stores it in d. It only reads precomputed tables, so it never
// allocates, locks or fails.
func (s *Snapshot) Decide(q *Query, d *Decision) {
	var k queryKey
	k.set(q)
	k.explore = s.explores(q)
	s.follow(nodeID(q.Profile), &k, d)
	if k.hasSubnet && k.diverges {
		// The client subnet scopes returned for a name must not overlap (RFC 7871 §7.2.1). A client
		// must therefore get the same scope whether or not its query is redirected to measure
		// latency. Decide the query both ways, and use the longer scope.
		var other Decision
		k.explore = !k.explore
		s.follow(nodeID(q.Profile), &k, &other)
		d.Scope = max(d.Scope, other.Scope)
	}
}

// follow walks the lookup tables, starting at a profile, until it reaches an answer.
func (s *Snapshot) follow(at nodeID, k *queryKey, d *Decision) {
	p := s.tables[at]
	d.TTL, d.Scope, d.Reason = p.ttl, 0, ReasonAvailable
	for {
		o, scope := s.step(at, p, k)
		d.Scope = max(d.Scope, scope)
		d.Reason = max(d.Reason, o.reason)
		id, isNode := o.choice.node()
		if !isNode {
			d.Set = SetID(o.choice)
			break
		}
		if i, isGroup := id.group(); isGroup {
			p = p.groups[i]
		} else {
			at, p = id, s.tables[id]
		}
	}
	d.Explored = k.explored
	if !k.hasSubnet {
		d.Scope = 0
	}
	if d.Reason == ReasonNoMatch || d.Reason == ReasonNoAddress {
		d.TTL = min(d.TTL, maxNegativeTTL)
	}
}

// step looks up query k in table p, which belongs to the profile or gateway set with the ID at. The
// result is either an answer or a reference to the next table. scope is the prefix length of the
// client network that the result is valid for.
func (s *Snapshot) step(at nodeID, p *lookupTable, k *queryKey) (o option, scope uint8) {
	switch p.kind {
	case tableByClass:
		s.locate(k)
		proj := s.proj[p.proj]
		bits := proj.bits
		if bits == nil {
			bits = s.clients.bits
		}
		o = p.options[proj.options[k.class]]
		if proj.explore != nil {
			o = k.applyExploration(o, p.options[proj.explore[k.class]])
		}
		return o, bits[k.tableBlock]
	case tableWeighted:
		return p.weighted(s.seeds[at], k), blockBits(k.addr)
	case tableSpread:
		return p.options[spreadOver(p.hashes, k, s.seeds[at])], blockBits(k.addr)
	case tableRing:
		return p.randomWindow(s.seeds[at], k), 0
	case tableByRange:
		return s.stepByRange(s.nodes[at].profile, p.ranges, k)
	case tableSplit:
		return s.stepSplit(at, p.split, k)
	case tableByFamily:
		return s.step(at, p.split.parts[k.family], k)
	case tableSparing:
		part, partScope := s.sparingPart(at, p, k)
		o, scope = s.step(at, part, k)
		return o, max(scope, partScope)
	case tableFixed:
	}
	return p.fixed, 0
}

// stepSplit looks up k in the part of a split that its hash selects. Steering limits the scope to the
// hashed /24 or /48 only if another part would give this client a different result.
func (s *Snapshot) stepSplit(at nodeID, p *split, k *queryKey) (o option, scope uint8) {
	own := p.part(k.shedSlot(s.seeds[at], p.sticky))
	o, scope = s.step(at, own, k)
	if p.drains || !k.hasSubnet {
		return o, max(scope, blockBits(k.addr))
	}
	explored := k.explored
	for _, part := range p.parts {
		if part == own {
			continue
		}
		other, otherScope := s.step(at, part, k)
		random := part.kind == tableRing || own.kind == tableRing // such parts agree only by chance
		if scope = max(scope, otherScope); other != o || random {
			scope = max(scope, blockBits(k.addr))
		}
	}
	k.explored = explored
	// The parts may agree on the usual result, but not on the one that measures latency.
	k.diverges = k.diverges || k.located && s.exploreThreshold != 0 && s.clients.info[k.class].Explores
	return o, scope
}

func (p *lookupTable) weighted(seed uint64, k *queryKey) option {
	if k.hasSubnet {
		return p.options[p.weights.slots.pick(k.slot(seed, saltSlot), &p.weights.mask)]
	}
	return p.options[p.weights.candidates[weightAt(p.weights.cumulative, k.hash(seed, saltSlot))]]
}

// randomWindow picks one of the precomputed answers for the queried address family at random. If
// that family has none, it uses the other family.
func (p *lookupTable) randomWindow(seed uint64, k *queryKey) option {
	f := k.family
	if len(p.windows.ids[f]) == 0 {
		f = 1 - f
	}
	if len(p.windows.ids[f]) == 0 {
		return off()
	}
	i := reduceRange(Mix(k.draw^seed^saltRing), len(p.windows.ids[f]))
	return option{Choice(p.windows.ids[f][i]), p.windows.reason[f]}
}

// part returns the table for the clients in the given hash slot.
func (p *split) part(slot uint16) *lookupTable {
	for i, cut := range p.cuts {
		if slot < cut {
			return p.parts[i]
		}
	}
	return p.parts[len(p.cuts)]
}
