package routing

import "slices"

// SteeringMode controls automatic steering for a profile. Steering moves clients away from
// endpoints whose requests are slow or failing.
type SteeringMode uint8

// The steering modes.
const (
	// SteeringObserve reports what steering would do, but moves no clients.
	SteeringObserve SteeringMode = iota

	// SteeringOff only counts requests.
	SteeringOff
	SteeringApply
)

// String returns the mode as the service document spells it.
func (m SteeringMode) String() string { return [...]string{"observe", "off", "apply"}[m] }

// Steered is the share of an endpoint's clients that automatic steering sends elsewhere. Unlike
// a drain, it never sends them to an endpoint that is drained or in a drill.
type Steered struct {
	Slots uint16
	// Spared is the part of Slots that applies only to displaced clients, who usually get another
	// endpoint. Of the endpoint's usual clients, a share of Slots-Spared is moved.
	Spared uint16
	// Sticky selects the traffic to move by the resolver's address instead of at random, so that
	// the same resolvers are always moved. It affects only queries without a client subnet. It is
	// ignored while any endpoint of the profile is partly drained.
	Sticky bool
	// FailOpen makes routing treat the endpoint as down. If all other endpoints are down too,
	// routing ignores health, and each endpoint gets its usual clients again. When FailOpen is set,
	// the Slots field must be 4096 (all clients).
	FailOpen bool
}

// Usual returns the share of the endpoint's usual clients that is moved.
func (s Steered) Usual() uint16 { return s.Slots - min(s.Spared, s.Slots) }

// Max returns the share that moves the clients of both s and o. Its other settings are those of the
// larger one, or of s if they are equal.
func (s Steered) Max(o Steered) Steered {
	usual := max(s.Usual(), o.Usual())
	if o.Slots > s.Slots {
		s = o
	}
	s.Spared = s.Slots - usual
	return s
}

// Steerable reports whether automatic steering may move clients between the profile's endpoints.
func (p *Profile) Steerable() bool {
	return p.Method != MultiValue && !p.Strict && (p.Method != Priority || p.SteerToStandby)
}

func (e endpointState) failsOpen() bool {
	return e.steered > 0 && e.input.Steered.FailOpen && e.tier == TierAvailable
}

// sticky reports whether automatic steering selects the queries to move by resolver address rather
// than at random. See Steered.Sticky.
func (st *profileState) sticky() bool {
	return slices.ContainsFunc(st.endpoints, func(e endpointState) bool { return e.steered > 0 && e.input.Steered.Sticky }) &&
		!slices.ContainsFunc(st.endpoints, func(e endpointState) bool { return e.shed > 0 && e.tier == TierAvailable })
}

// shedSlot hashes the client to a number in [0, Slots). A drain or automatic steering moves the
// client if this number is below the share being moved. For a query without a client subnet, the
// number is random, unless sticky is true. In that case it is a hash of the resolver's network.
func (k *queryKey) shedSlot(seed uint64, sticky bool) uint16 {
	if sticky && !k.hasSubnet {
		return (&queryKey{hasSubnet: true, block: blockOf(k.addr)}).slot(seed, saltShed)
	}
	return k.slot(seed, saltShed)
}

// SteeringChoices lists the locations that automatic steering may send a client to, best first. It
// omits standby and drained locations, and ignores current steering decisions. from is the location
// that received the request, or NoLocation.
//
// slot is the client's hash bucket. Steering moves the client if slot is below Steered.Slots.
func (s *Snapshot) SteeringChoices(q *Query, from LocationID) (choices []LocationID, slot uint16) {
	k := s.steeringKey(q)
	return s.alternatives(q.Profile, &k, from), k.shedSlot(s.seeds[q.Profile], true)
}

func (s *Snapshot) steeringKey(q *Query) queryKey {
	k := s.keyOf(q.Client.Addr)
	k.hasSubnet, k.draw, k.steering = q.Client.Bits > 0, q.Draw, true
	return k
}
