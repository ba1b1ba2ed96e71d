package routing

import (
	"maps"
	"net/netip"
	"slices"
)

// State holds the routing inputs that can change without a new plan, such as overrides and health
// statuses. Use Structure.NewState to create one.
type State struct {
	Profiles  []Switch        // indexed by ProfileID
	Endpoints []EndpointState // indexed by EndpointID
	Locations []LocationState // indexed by LocationID
}

// Change is a partial update of a State. Its entries replace the previous ones.
type Change struct {
	Profiles  map[ProfileID]Switch
	Endpoints map[EndpointID]EndpointState
	Locations map[LocationID]LocationState
}

// Switch says whether a profile, endpoint or location is enabled, after all overrides have been
// merged.
type Switch uint8

const (
	On Switch = iota
	// Drill means disabled by a failover drill. DNS still returns the endpoints if nothing else is
	// available.
	Drill
	// Off means disabled. DNS does not return the endpoints even as a last resort.
	Off
)

// Health is the health status of one target, as determined by probes.
type Health uint8

const (
	// Unchecked means that the target has not yet been declared up or down, or that nobody can probe
	// it. DNS returns it, as Azure does for the status CheckingEndpoint.
	Unchecked Health = iota

	Up
	Down
	// Failing means that the target has failed every probe so far, but has not yet been declared
	// down. DNS returns it only if no other endpoint has passed a probe.
	Failing
)

// Judged reports whether h is up or down, rather than undecided.
func (h Health) Judged() bool { return h == Up || h == Down }

// String returns "up", "down" or "unchecked". Failing is shown as "unchecked".
func (h Health) String() string {
	switch h {
	case Up:
		return "up"
	case Down:
		return "down"
	case Unchecked, Failing:
	}
	return "unchecked"
}

// Slots is the number of buckets, called hash slots, that clients are hashed into. Shares of
// traffic are expressed in slots. For example, draining 1024 slots moves a quarter of the clients.
const Slots = 4096

// EndpointState is the state of one endpoint. Health and Addrs apply only to address and host name
// targets. Other targets get them from their nested profile or location.
type EndpointState struct {
	Switch Switch
	// InDrill is true during a drill that affects only this endpoint's profile. Clients are then
	// not redirected to the endpoint to measure latency.
	InDrill bool

	Health Health
	Detail HealthDetail
	// Shed is the share of clients to drain from the endpoint, from 0 (none) to Slots (all).
	Shed uint16

	Steered Steered
	Role    Role
	// Addrs holds the resolved addresses of a host name target if Profile.Flatten is set. DNS does
	// not return that target while Addrs is empty.
	Addrs []netip.Addr

	// Location holds the gateways and their health for an endpoint that tracks them separately (see
	// Endpoint.OwnHealth). If it is nil, the location's shared state applies. Only its Gateways and
	// HostAddrs fields are used. It must not be modified after it is published.
	Location *LocationState
}

// Equal reports whether two states give the same answers.
func (e *EndpointState) Equal(o *EndpointState) bool {
	return e.Switch == o.Switch && e.InDrill == o.InDrill && e.Health == o.Health && e.Shed == o.Shed && e.Steered == o.Steered &&
		e.Role == o.Role && e.Detail == o.Detail && slices.Equal(e.Addrs, o.Addrs) && e.Location.sameGateways(o.Location)
}

// LocationState is the state of one location.
type LocationState struct {
	Switch Switch
	// Shed is the share of clients to drain from the location, from 0 (none) to Slots (all).
	Shed uint16
	// InDrill is true during any drill of the location. Clients are then not redirected to the
	// location to measure latency.
	InDrill bool

	Gateways []Gateway
	// Units is the location's capacity, which scales its weight if Profile.ByCapacity is set. Each
	// gateway adds WarmupSteps, or less while it warms up. Zero is treated as one gateway.
	Units int

	// HostAddrs maps the host name of each gateway to its current addresses.
	HostAddrs map[string][]netip.Addr
}

func (l *LocationState) equal(o *LocationState) bool {
	return l.Switch == o.Switch && l.Shed == o.Shed && l.Units == o.Units && l.InDrill == o.InDrill && l.sameGateways(o)
}

// sameGateways compares the gateways of two states, which may be nil.
func (l *LocationState) sameGateways(o *LocationState) bool {
	if l == o || l == nil || o == nil {
		return l == o
	}
	return slices.Equal(l.Gateways, o.Gateways) && maps.EqualFunc(l.HostAddrs, o.HostAddrs, slices.Equal[[]netip.Addr])
}

// WarmupSteps is the number of steps in which a newly healthy gateway ramps up to its full share of
// answers.
const WarmupSteps = 16

// Gateway is one address or host name of a gateway node. A node with several addresses has an entry
// for each.
type Gateway struct {
	Node string
	Addr netip.Addr
	// Host is the gateway's host name, in lower case with a trailing dot. It is set instead of
	// Addr.
	Host string
	// Behind is true if the node is behind a load balancer. Its address is then left out of the
	// location's answers, and is returned only by an endpoint that targets this node.
	Behind bool
	// Nodes is the number of nodes behind this address if it is a load balancer. Zero counts as 1.
	Nodes int

	Health Health
	Detail HealthDetail
	// Warmup limits a newly healthy gateway to Warmup/WarmupSteps of its normal share of answers.
	// Zero means no limit.
	Warmup uint8
}

// Status is the monitor status of an endpoint or a profile, with the same names as in Azure Traffic
// Manager.
type Status uint8

const (
	CheckingEndpoint Status = iota
	Online
	Degraded
	Disabled
	Inactive
	Stopped
	Unmonitored
)

// String returns the name of the status for an endpoint.
func (s Status) String() string {
	return [...]string{
		"CheckingEndpoint", "Online", "Degraded", "Disabled", "Inactive", "Stopped", "Unmonitored",
	}[s]
}

// MarshalText implements encoding.TextMarshaler.
func (s Status) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// ProfileString returns the name of the status for a profile.
func (s Status) ProfileString() string {
	if s == CheckingEndpoint {
		return "CheckingEndpoints"
	}
	return s.String()
}

// Tier ranks endpoints by availability. A routing method chooses among the endpoints in the highest
// tier that is not empty. Those endpoints are called the candidates. An endpoint in TierOff is
// never chosen.
type Tier uint8

const (
	// TierOff is for endpoints that are disabled, are in a disabled profile, or have no address.
	TierOff Tier = iota

	// The next five tiers order endpoints that are down for a query's address family (resort.go).
	// Outside this package, they all appear as TierDegraded.

	tierBroken // see Broken
	// TierDegraded is for endpoints that are down.
	TierDegraded
	tierFamilyDown // up, but only for the other family
	tierImpaired   // see Impaired
	tierHeld       // see Held

	// TierDrill is for healthy endpoints that are in a drill, or are drained for the current
	// client.
	TierDrill
	// TierSteered is for healthy endpoints from which automatic steering diverts the current
	// client. It depends on the client, so Snapshot.EndpointTier never returns it.
	TierSteered
	// TierAvailable is for enabled endpoints that are up, not yet checked, or not monitored.
	TierAvailable
)

// String returns the tier's name.
func (t Tier) String() string {
	if t.isDown() {
		return "degraded"
	}
	return [...]string{TierOff: "off", TierDrill: "drill", TierSteered: "steered", TierAvailable: "available"}[t]
}

// isDown reports whether t is TierDegraded or one of its refinements.
func (t Tier) isDown() bool { return t > TierOff && t < TierDrill }

// HasOverride reports whether an operator, rather than a drill, has disabled or drained the endpoint.
func (e *EndpointState) HasOverride() bool { return e.Switch == Off || e.Shed > 0 && !e.InDrill }

// HasOverride is like that of EndpointState.
func (l *LocationState) HasOverride() bool { return l.Switch == Off || l.Shed > 0 && !l.InDrill }
