package routing

import "net/netip"

// Limits of a plan. All except MaxAnswer are the same as in Azure.
const (
	// MaxEndpoints is the maximum number of endpoints in one profile.
	MaxEndpoints = 200
	// MaxDepth is the maximum number of levels of nested profiles.
	MaxDepth = 10
	// MaxReturn is the maximum number of endpoints in a MultiValue answer.
	MaxReturn = 10

	MaxWeight   = 1000
	MaxPriority = 1000
	// MaxAnswer is the maximum number of gateway addresses of one family in an answer.
	MaxAnswer = 8
)

// Plan is the part of a service document that routing uses. Build reads it once
// and keeps no reference to it.
type Plan struct {
	// Locations lists the locations that host gateways, followed by those that are named only by an
	// endpoint's endpointLocation setting.
	Locations []Location
	Profiles  []Profile

	// Exploration is the share of queries, from 0 to 1, that a Performance profile sends to another
	// location to measure its latency. ClassInfo.Explore names that location.
	Exploration float64
}

// Location is a region that hosts the service's gateways or an external endpoint.
type Location struct {
	Name    LocationName
	Display string // the display name, such as "West US 2"
	// MinHealthyGateways is the number of gateway nodes that must be up for the location to be
	// healthy. It defaults to 1.
	MinHealthyGateways int

	// Families says whether the location's configured gateways have IPv4 and IPv6 addresses. It is
	// zero if the plan lists no gateways, or lists any gateway by host name.
	Families Answers
}

// Profile is a DNS name with a routing method and a list of endpoints.
type Profile struct {
	Name   ProfileName
	Method Method
	TTL    uint32 // in seconds, at most 2147483647
	// MaxReturn limits the number of endpoints in a MultiValue answer. It ranges from 1 to 10, and
	// defaults to 2.
	MaxReturn int
	// Reroll is mixed into the hash of client addresses. Changing it redistributes all clients.
	Reroll int
	// ByCapacity multiplies each location's weight by its number of healthy gateways.
	ByCapacity bool
	// Strict makes a Geographic profile follow its mapping regardless of health, as Azure does.
	Strict bool
	// Residency limits failover to endpoints whose geographic mapping includes the client.
	Residency bool
	// NoMatchNoData allows a Geographic or Subnet mapping that does not cover all clients. The
	// remaining clients get an empty answer (NODATA).
	NoMatchNoData bool
	// PartialFamilies makes the profile answer A or AAAA queries even if only some of its endpoints
	// have an address of that type.
	PartialFamilies bool
	// SameEndpoint makes A and AAAA queries choose among the same endpoints, including those that
	// have no address of the queried type. It applies only with PartialFamilies.
	SameEndpoint bool
	// Flatten makes the profile return the addresses of host name targets instead of a CNAME.
	Flatten bool

	Endpoints []Endpoint

	Steering SteeringMode
	// SteerToStandby lets automatic steering move the clients of a Priority profile to its less
	// preferred endpoints.
	SteerToStandby bool
	// SingleActive lets only one location of a Priority profile serve at a time; see Role.
	SingleActive bool
}

// Endpoint is one possible answer for a profile.
type Endpoint struct {
	Name   EndpointName
	Target Target
	Serve  Serve
	// Weight is the endpoint's relative share of traffic in a Weighted profile. It ranges from 1 to
	// 1000, and defaults to 1.
	Weight int
	// Unit is the relative capacity of each of the endpoint's gateways. It multiplies Weight if
	// Profile.ByCapacity is set, and defaults to 1.
	Unit int
	// Priority ranges from 1 (most preferred) to 1000. Endpoints with 0 come last, in list order.
	Priority int
	// Location is the location by which the Performance method ranks the endpoint. It defaults to
	// Target.Location.
	Location LocationName
	// Geo lists the areas whose clients the Geographic method sends to this endpoint.
	Geo []GeoCode
	// Subnets lists the client address ranges that the Subnet method sends to this endpoint. An
	// endpoint without ranges is the fallback for all other clients.
	Subnets []AddrRange

	// Bound makes the endpoint part of Location, so that disabling or draining the location also
	// affects the endpoint. It applies to targets that are an address, host name or nested profile.
	Bound bool
	// OwnHealth gives a TargetLocation endpoint its own gateway health, stored in
	// EndpointState.Location. One service can then be down while the rest of the location is up.
	OwnHealth bool

	// MinChild is the number of endpoints that must be available in a nested profile for this
	// endpoint to be healthy. It defaults to 1. MinChildIPv4 and MinChildIPv6 count only endpoints
	// with that address family, and default to 0.
	MinChild, MinChildIPv4, MinChildIPv6 int
}

// Home returns the location that the endpoint belongs to, or "" if there is none.
func (e *Endpoint) Home() LocationName {
	if e.Bound {
		return e.Location
	}
	return e.Target.Location
}

// TargetKind is the type of an endpoint's target.
type TargetKind uint8

// The kinds of target. A profile and its nested profiles must return either only CNAMEs or only
// addresses. A target returns a CNAME if Target.ByHost is set, or if it is a host name and
// Profile.Flatten is not set.
const (
	TargetName     TargetKind = iota // a host name
	TargetAddress                    // one IP address
	TargetLocation                   // every gateway of a location
	TargetGateway                    // a single gateway node of a location
	TargetProfile                    // a nested profile
)

// Target is the destination of an endpoint. Kind determines which fields are used.
type Target struct {
	Kind TargetKind
	// Name is the host name of a TargetName. It is in lower case and has a trailing dot.
	Name string
	// Addr is the IP address of a TargetAddress. It must not be IPv4-mapped or have a zone.
	Addr netip.Addr
	// Location is the location of a TargetLocation or TargetGateway.
	Location LocationName
	// Node is the name of the gateway node of a TargetGateway.
	Node string
	// Profile is the nested profile of a TargetProfile.
	Profile ProfileName

	// ByHost makes a TargetLocation or TargetGateway return a CNAME to a gateway's host name
	// instead of its addresses.
	ByHost bool
}

// Serve determines the conditions under which an endpoint is removed from answers.
type Serve uint8

const (
	// ServeProbed removes the endpoint from answers if it is down or disabled.
	ServeProbed Serve = iota
	// ServeAlways removes the endpoint only if it is disabled (alwaysServe: Enabled).
	ServeAlways
	// ServePinned keeps the endpoint even if it is down or disabled. Each location's generated
	// "direct" DNS name uses it, so that operators can test a disabled location.
	ServePinned
)

// AddrRange is an inclusive range of addresses of one family.
type AddrRange struct{ First, Last netip.Addr }

// LastAddr returns the last address of a masked prefix.
func LastAddr(p netip.Prefix) netip.Addr {
	raw := p.Addr().AsSlice()
	for bit := p.Bits(); bit < len(raw)*8; bit++ {
		raw[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(raw)
	return last
}

// Contains reports whether a lies in r.
func (r AddrRange) Contains(a netip.Addr) bool {
	return a.BitLen() == r.First.BitLen() && r.First.Compare(a) <= 0 && a.Compare(r.Last) <= 0
}
