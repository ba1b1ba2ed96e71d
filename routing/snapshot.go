package routing

import (
	"encoding/binary"
	"strconv"
)

// Snapshot holds the lookup tables that Decide reads, computed from a Structure and a State. It is
// immutable.
type Snapshot struct {
	*Structure
	generation       uint64
	locations        []LocationState    // a copy of State.Locations
	profile          []*profileState    // indexed by ProfileID
	gatewaySetStates []*gatewaySetState // indexed by nodeID minus the number of profiles
	tables           []*lookupTable     // indexed by nodeID
	dynamic          setTable
	proj             []*projection
	projByKey        map[string]int32
	// maxSets is the number of answers that the cache s.dynamic may hold before unused ones are
	// dropped.
	maxSets int
	// maxProjections is the number of entries that the cache s.proj may hold before unused ones are
	// dropped.
	maxProjections int
}

// profileState holds a profile's overrides and endpoint health, and the routing data computed from
// them. It is shared between snapshots while it is unchanged, and between identical profiles.
type profileState struct {
	override  Switch
	endpoints []endpointState
	// key caches the result of inputKey. It is set only if identical profiles can share this state.
	key string
	// slots assigns clients to endpoints by their current weights. Only Weighted profiles have it.
	slots *slotTable

	table *lookupTable
	summary
}

// inputKey encodes the profile's overrides and endpoint states as a map key. The key is empty if
// all of them have their initial values.
func (st *profileState) inputKey() string {
	b, anything := []byte{byte(st.override)}, st.override != On
	for i := range st.endpoints {
		e := &st.endpoints[i].input
		b = append(b, byte(e.Switch), byte(e.Health), byte(e.Shed>>8), byte(e.Shed))
		b = append(b, byte(e.Steered.Slots>>8), byte(e.Steered.Slots), boolByte(e.Steered.Sticky)|boolByte(e.Steered.FailOpen)<<1)
		b = binary.BigEndian.AppendUint16(b, e.Steered.Spared)
		b = append(b, byte(e.Detail.Resort), boolByte(e.Detail.FamilyDown[IPv4]), boolByte(e.Detail.FamilyDown[IPv6]))
		b = strconv.AppendBool(append(b, byte(e.Role)), e.InDrill)
		b = binary.AppendUvarint(b, uint64(len(e.Addrs)))
		for _, a := range e.Addrs {
			b = append(append(b, byte(a.BitLen())), a.AsSlice()...)
		}
		anything = anything || !e.Equal(&EndpointState{})
	}
	if !anything {
		return ""
	}
	return string(b)
}

// endpointState holds an endpoint's health and overrides (input), and the routing data computed
// from them.
type endpointState struct {
	input  EndpointState
	choice Choice
	// failed is true if the endpoint has failed every probe so far, but is not yet declared down.
	failed bool
	// shed is the share of clients that are drained from the endpoint, from 0 to Slots. If both the
	// endpoint and its location are being drained, the larger share applies.
	shed uint16
	// steered is the share of clients that automatic steering sends elsewhere, from 0 to Slots. It
	// is 0 if the profile does not allow steering.
	steered uint16
	// spared is the part of steered that applies only to displaced clients.
	spared uint16

	status Status
	probed Status // the status without overrides
	tier   Tier
	limits limits
	// tiers refines tier for each Family.
	tiers [2]Tier

	// explorable is true if clients may be redirected to this endpoint to measure latency.
	explorable bool
	// skipped[f] is true if queries for address family f skip this endpoint, because it has no
	// address in that family.
	skipped [2]bool
	// locationDown is true if the endpoint's whole location is down. The endpoint is then not
	// returned even as a last resort.
	locationDown bool
}

// summary is the part of a profile's state that affects the profiles in which it is nested.
type summary struct {
	status         Status
	topTier        Tier
	missingAddress bool // true if an enabled endpoint has no known address
	answers        Answers
	limits         limits
	// These fields count the endpoints that are online, awaiting a health status, in a drill, or
	// failing every probe so far. A parent profile compares them with Endpoint.MinChild.
	online, checking, drilled, failed counts

	// explorable is true if a parent profile may redirect any client to this profile to measure
	// latency.
	explorable bool
}

// counts holds a number of endpoints, in total and for each address family. MaxEndpoints fits in a
// uint8.
type counts struct{ all, v4, v6 uint8 }

func (c *counts) add(a Answers) {
	c.all++
	if a.IPv4 {
		c.v4++
	}
	if a.IPv6 {
		c.v6++
	}
}

func (c counts) plus(d counts) counts { return counts{c.all + d.all, c.v4 + d.v4, c.v6 + d.v6} }

// meets reports whether the counts satisfy e.MinChild, e.MinChildIPv4 and e.MinChildIPv6.
func (c counts) meets(e *Endpoint) bool {
	return int(c.all) >= max(1, e.MinChild) && int(c.v4) >= e.MinChildIPv4 && int(c.v6) >= e.MinChildIPv6
}

// gatewaySetAt returns the state of the gateway set with the given ID.
func (s *Snapshot) gatewaySetAt(id nodeID) *gatewaySetState {
	return s.gatewaySetStates[int(id)-len(s.plan.Profiles)]
}

// emptyAnswer returns the routing result for a profile that has no usable endpoint. The result has
// no answer, and its reason says why.
func (s *Snapshot) emptyAnswer(n *profileNode) option {
	if s.profile[n.id].missingAddress {
		return noAddress()
	}
	if n.HasResidency() && s.profile[n.id].override != Off {
		return noMatch()
	}
	return off()
}

// Generation changes whenever SetIDs are reassigned. The SetIDs of two snapshots are comparable
// only if they have the same Structure and generation.
func (s *Snapshot) Generation() uint64 { return s.generation }

// Sets returns the number of answer sets. Their IDs range from 0 to Sets()-1.
func (s *Snapshot) Sets() int { return len(s.sets) + len(s.dynamic.sets) }

// Set returns an answer set, which the caller must not modify. id must not be NoSet.
func (s *Snapshot) Set(id SetID) AnswerSet { return *s.set(id) }

func (s *Snapshot) set(id SetID) *AnswerSet {
	if int(id) < len(s.sets) {
		return &s.sets[id]
	}
	return &s.dynamic.sets[id-s.dynamic.first]
}

// Answers returns the query types that a profile answers.
func (s *Snapshot) Answers(id ProfileID) Answers { return s.profile[id].answers }

func (s *Snapshot) endpoint(id EndpointID) *endpointState {
	profile, i := s.Endpoint(id)
	return &s.profile[profile].endpoints[i]
}

// EndpointStatus returns an endpoint's monitor status.
func (s *Snapshot) EndpointStatus(id EndpointID) Status { return s.endpoint(id).status }

// EndpointTier returns an endpoint's availability tier, which reflects its health and overrides.
func (s *Snapshot) EndpointTier(id EndpointID) Tier { return s.endpoint(id).tier }

// EndpointState returns the health and overrides that were published for an endpoint. The caller
// must not modify the Addrs slice.
func (s *Snapshot) EndpointState(id EndpointID) EndpointState { return s.endpoint(id).input }

// ProfileSwitch returns whether a profile is enabled, disabled or in a drill.
func (s *Snapshot) ProfileSwitch(id ProfileID) Switch { return s.profile[id].override }

// LocationState returns the gateways and overrides that were published for a location. The caller
// must not modify the Gateways slice.
func (s *Snapshot) LocationState(id LocationID) LocationState { return s.locations[id] }

// ProfileStatus returns a profile's monitor status.
func (s *Snapshot) ProfileStatus(id ProfileID) Status { return s.profile[id].status }

// ProfileTier returns the best availability tier among a profile's endpoints.
func (s *Snapshot) ProfileTier(id ProfileID) Tier { return s.profile[id].topTier }

// LocationStatus returns a location's status based on its gateways, ignoring overrides.
// It returns Stopped if no profile refers to the location or it has no known gateway.
func (s *Snapshot) LocationStatus(name LocationName) Status {
	if id, known := s.location[name]; known {
		return s.StatusWith(name, s.locations[id].Gateways)
	}
	return Stopped
}

// StatusWith returns the status that a location would have with these gateways.
func (s *Structure) StatusWith(name LocationName, gateways []Gateway) Status {
	id, known := s.location[name]
	for _, byHost := range []bool{false, true} {
		if at, named := s.gatewaySets[gatewaySetKey{location: id, byHost: byHost}]; known && named {
			status, _ := s.nodes[at].gatewaySet.status(gateways)
			return status
		}
	}
	return Stopped
}

// Size holds the number of entries in each of a Snapshot's tables.
type Size struct {
	Profiles  int
	Endpoints int
	// Blocks is the number of CIDR blocks in the ClientTable.
	Blocks int
	// Classes is the number of client groups with distinct geographic and latency data.
	Classes int
	// Sets is the number of stored DNS answers.
	Sets int
	// Projections is the number of mappings from client to routing result that are in use.
	Projections int
	// Exact is the number of Projections whose client subnet scopes Snapshot.Exact has minimized.
	Exact int
}

// Size returns the sizes of the snapshot's tables.
func (s *Snapshot) Size() Size {
	size := Size{
		Profiles: len(s.plan.Profiles), Endpoints: s.endpointCount,
		Blocks: s.clients.Len(), Classes: s.clients.Classes(), Sets: s.Sets(),
	}
	for i, live := range s.liveProjections() {
		if live {
			size.Projections++
			if s.proj[i].bits != nil {
				size.Exact++
			}
		}
	}
	return size
}
