package routing

import (
	"net/netip"
	"slices"
)

// nodeID identifies a vertex of the decision graph. It is an index into Structure.nodes, which
// holds the profiles in ProfileID order, followed by the gateway sets. If groupBit is set, it
// instead identifies a group of equally ranked endpoints, by its index in profileNode.groups.
type nodeID uint32

const groupBit nodeID = 1 << 30

func (id nodeID) group() (i int, isGroup bool) { return int(id &^ groupBit), id&groupBit != 0 }

// Choice is the result of one routing lookup. If nodeBit is set, it holds the nodeID of the
// profile, endpoint group or gateway set to consult next. Otherwise it holds the SetID of the final
// answer.
type Choice uint32

const nodeBit Choice = 1 << 31

// noChoice is the Choice of a decision that ends without an answer.
const noChoice = Choice(NoSet)

func nodeChoice(id nodeID) Choice     { return nodeBit | Choice(id) }
func (c Choice) node() (nodeID, bool) { return nodeID(c &^ nodeBit), c&nodeBit != 0 }

// option pairs the result of one routing step with the reason for that result.
type option struct {
	choice Choice
	reason Reason
}

func off() option       { return option{noChoice, ReasonOff} }
func noMatch() option   { return option{noChoice, ReasonNoMatch} }
func noAddress() option { return option{noChoice, ReasonNoAddress} }

// node is a vertex of the decision graph. Exactly one of its fields is set.
type node struct {
	profile    *profileNode
	gatewaySet *gatewaySet
}

func (nd *node) seed() uint64 {
	if nd.gatewaySet != nil {
		return nd.gatewaySet.seed
	}
	return nd.profile.seed
}

// gatewaySet represents either all gateways of a location or a single gateway node.
type gatewaySet struct {
	location LocationID
	// gateway is the name of a single gateway node, or empty for all gateways of the location.
	gateway string
	// byHost is true if the answer is a CNAME to a gateway's host name rather than addresses.
	byHost bool
	// minimum is the number of gateway nodes that must be up for the set to be healthy.
	minimum int

	seed  uint64
	owner gatewaySetOwner
}

// gatewaySetOwner identifies an endpoint that has a private gateway set, because it tracks gateway
// health separately (see Endpoint.OwnHealth). It is zero for a set that profiles share.
type gatewaySetOwner struct {
	profile *profileNode
	ordinal int
}

// profileNode is a compiled profile. It refers to endpoints by their ordinal, which is their index
// in Endpoints.
type profileNode struct {
	Profile
	algorithm *algorithm
	id        ProfileID
	first     EndpointID
	// seed is the hash seed for distributing clients. It is derived from Name and Reroll.
	seed uint64
	// prototype is the first profile with the same settings, whose compiled data this profile
	// shares. It may be the profile itself, and is nil if the data cannot be shared.
	prototype *profileNode
	// hashes holds the hash of each endpoint's name.
	hashes []uint64
	// static holds the target of each endpoint. An entry is noChoice if the target is a host name
	// that is resolved at run time.
	static []Choice
	// cname is true if the profile returns host names rather than addresses.
	cname bool
	// height is the number of levels of nested profiles below this one.
	height int

	// all lists every endpoint index, from 0 to len(Endpoints)-1.
	all []uint8
	// peers lists, for each endpoint, the endpoints that have the same priority, including itself.
	// The Performance method groups them by location instead.
	peers [][]uint8
	// groups is the sorted list of endpoint sets that the routing method may rank equally.
	groups [][]uint8
	// order lists the endpoint indexes by priority, most preferred first.
	order []uint8
	// targetLocations holds the location whose gateways each endpoint returns, or NoLocation.
	targetLocations []LocationID
	// homes holds the location that each endpoint belongs to (see Endpoint.Home), or NoLocation.
	homes []LocationID
	// locations holds the location by which the Performance method ranks each endpoint.
	locations []LocationID
	// byLocation lists the endpoint indexes sorted by location, for the Performance method.
	byLocation []uint8
	// mapping maps each geographic code to an endpoint index, for the Geographic method.
	mapping map[GeoCode]uint8
	// geoKey encodes the geographic mapping as a string, for use in cache keys.
	geoKey string
	// spans holds the sorted, disjoint client address ranges of a Subnet profile, indexed by
	// Family.
	spans [2][]span
	// slots assigns clients to endpoints by weight. It is set only for the Weighted method.
	slots *slotTable

	// territories lists the allowed endpoints for each geographic area, sorted by the area's code.
	// It is set only if the profile enforces data residency.
	territories []territory
	// territoryAt maps a geographic code to its index in territories.
	territoryAt map[GeoCode]int
}

// setPeers fills n.peers by grouping the endpoints that have the same key.
func (n *profileNode) setPeers(keyOf func(e uint8) int) {
	groups := map[int][]uint8{}
	for _, e := range n.all {
		groups[keyOf(e)] = append(groups[keyOf(e)], e)
	}
	n.peers = make([][]uint8, len(n.all))
	for _, e := range n.all {
		n.peers[e] = groups[keyOf(e)]
	}
}

// groupOf returns the position in n.groups of the group that consists of the given endpoints.
func (n *profileNode) groupOf(members []uint8) int {
	i, _ := slices.BinarySearchFunc(n.groups, members, slices.Compare)
	return i
}

func familyOf(a netip.Addr) Family {
	if a.Is4() {
		return IPv4
	}
	return IPv6
}
