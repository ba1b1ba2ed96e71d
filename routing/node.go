package routing

import (
	"net/netip"
	"slices"
)

// nodeID is the position of a node in Structure.nodes: profiles first, by
// ProfileID, then places. With groupBit it is that of a group in the profile
// where a decision is.
type nodeID uint32

const groupBit nodeID = 1 << 30

func (id nodeID) group() (i int, isGroup bool) { return int(id &^ groupBit), id&groupBit != 0 }

// Choice is the result of a step of a decision: another node (top bit set), or
// an answer.
type Choice uint32

const nodeBit Choice = 1 << 31

// noChoice is the Choice of a decision that ends without an answer.
const noChoice = Choice(NoSet)

func choose(id nodeID) Choice         { return nodeBit | Choice(id) }
func (c Choice) node() (nodeID, bool) { return nodeID(c &^ nodeBit), c&nodeBit != 0 }

// option is the result of a step with the reason for it.
type option struct {
	choice Choice
	reason Reason
}

func off() option       { return option{noChoice, ReasonOff} }
func noMatch() option   { return option{noChoice, ReasonNoMatch} }
func noAddress() option { return option{noChoice, ReasonNoAddress} }

// node is one step of a decision: exactly one of its pointers is set.
type node struct {
	profile *profileNode
	place   *place
}

func (nd *node) seed() uint64 {
	if nd.place != nil {
		return nd.place.seed
	}
	return nd.profile.seed
}

// place is a set of gateways: all of a location, or one node's.
type place struct {
	location LocationID
	gateway  string // the node's name, or empty for all gateways of the location
	byHost   bool   // as in Target
	minimum  int    // nodes that must be up
	seed     uint64
	owner    placeOwner
}

// placeOwner is the endpoint with OwnHealth that a place belongs to. It is zero for a place
// that profiles share.
type placeOwner struct {
	profile *profileNode
	ordinal int
}

// profileNode is a profile as Build compiled it.
type profileNode struct {
	Profile
	algorithm *algorithm
	id        ProfileID
	first     EndpointID
	seed      uint64       // from Name and Reroll: seed for distributing clients
	model     *profileNode // the first profile that differs only in these; nil: it has answers of its own
	hashes    []uint64     // of each endpoint's name
	static    []Choice     // by ordinal: what never changes; noChoice if it depends on State
	name      bool         // answers names
	height    int          // profiles nested below it, on the longest path

	everyone []uint8           // all ordinals
	peers    [][]uint8         // Priority, Performance: by ordinal: its equals and itself
	groups   [][]uint8         // sorted members that the method may treat as equal: clients are distributed evenly over them
	order    []uint8           // Priority: ordinals, most preferred first
	stands   []LocationID      // by ordinal: the location whose gateways it stands for, or NoLocation
	homes    []LocationID      // by ordinal: the location that it belongs to, or NoLocation
	where    []LocationID      // Performance: by ordinal
	byPlace  []uint8           // Performance: ordinals, by where
	mapping  map[GeoCode]uint8 // Geographic
	geoKey   string            // Geographic: equal for equal mappings
	spans    [2][]span         // Subnet: by family, sorted, disjoint
	slots    *slotTable        // Weighted

	territories []territory     // Residency: sorted by code
	territoryAt map[GeoCode]int // Residency: position in territories
}

// setPeers groups the ordinals that of maps to the same number.
func (n *profileNode) setPeers(of func(e uint8) int) {
	groups := map[int][]uint8{}
	for _, e := range n.everyone {
		groups[of(e)] = append(groups[of(e)], e)
	}
	n.peers = make([][]uint8, len(n.everyone))
	for _, e := range n.everyone {
		n.peers[e] = groups[of(e)]
	}
}

// groupOf returns the place of a group among those of n.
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
