package routing

import (
	"cmp"
	"slices"
	"strconv"
)

// Structure is a Plan compiled for use with one ClientTable. It holds the routing data that does
// not depend on health, and is immutable.
type Structure struct {
	plan *Plan
	// exploreThreshold is the share of queries that are redirected to measure latency
	// (Plan.Exploration), scaled to the range of a uint64.
	exploreThreshold uint64

	clients *ClientTable
	nodes   []node
	// order lists all profiles, with nested profiles before their parents.
	order []ProfileID
	// parents lists, for each ProfileID, the profiles in which that profile is nested.
	parents [][]ProfileID
	// dependents lists, for each LocationID, the profiles that have an endpoint there.
	dependents [][]ProfileID
	// gatewaySetsIn lists, for each LocationID, the gateway sets in that location.
	gatewaySetsIn [][]nodeID

	profiles    map[ProfileName]ProfileID
	gatewaySets map[gatewaySetKey]nodeID
	location    map[LocationName]LocationID
	// sets holds the DNS answers that are fixed by the plan, indexed by SetID. Answers that depend
	// on the State get higher IDs.
	sets []AnswerSet
	// seeds holds, for each entry of nodes, the hash seed that it uses to distribute clients.
	seeds []uint64

	endpointCount int
	chains        map[GeoCode][]GeoCode

	// boundaries holds each profile's data residency limits. It is nil if no profile has any.
	boundaries map[ProfileID]*boundaries
	// reachable lists, for each ProfileID, the locations that the profile can return. It is
	// computed only if some profile enforces data residency.
	reachable [][]LocationName
}

type gatewaySetKey struct {
	location LocationID
	gateway  string
	byHost   bool
	owner    gatewaySetOwner
}

// Build compiles a plan. If Check finds errors, Build returns all of them as Issues.
func Build(p *Plan, clients *ClientTable) (*Structure, error) {
	if issues := Check(p).Errors(); len(issues) > 0 {
		return nil, issues
	}
	return build(p, clients), nil
}

// WithClients compiles the same plan for another client table. Both Structures share the Plan
// pointer and the IDs of profiles, endpoints and locations.
func (s *Structure) WithClients(clients *ClientTable) *Structure {
	out := build(s.plan, clients)
	out.plan = s.plan
	return out
}

// build compiles a plan, which must already have passed Check.
func build(p *Plan, clients *ClientTable) *Structure {
	s := &Structure{
		plan:             &Plan{Exploration: p.Exploration},
		exploreThreshold: explorationThreshold(p.Exploration),
		clients:          clients,
		profiles:         map[ProfileName]ProfileID{},
		gatewaySets:      map[gatewaySetKey]nodeID{},
		location:         map[LocationName]LocationID{},
		chains:           chainsOf(clients),
	}
	s.plan.Locations = slices.Clone(p.Locations)
	for i, l := range p.Locations {
		s.location[l.Name] = LocationID(i)
	}
	methods := algorithms()
	for i := range p.Profiles {
		s.profiles[p.Profiles[i].Name] = ProfileID(i)
		s.addProfile(p.Profiles[i], &methods[p.Profiles[i].Method])
	}
	for i := range s.plan.Profiles {
		s.addGatewaySets(s.nodes[i].profile)
	}
	tables, prototypes := slotTables{}, map[string]*profileNode{}
	for i := range s.plan.Profiles {
		s.compile(s.nodes[i].profile, tables, prototypes)
	}
	for i := range s.nodes {
		s.seeds = append(s.seeds, s.nodes[i].seed())
	}
	s.order = postOrder(s)
	s.indexDependencies()
	s.findBoundaries()
	return s
}

// indexDependencies records which profiles and gateway sets are affected by a change to each
// profile or location, so that an update can skip the rest.
func (s *Structure) indexDependencies() {
	s.parents = make([][]ProfileID, len(s.plan.Profiles))
	s.dependents = make([][]ProfileID, len(s.plan.Locations))
	s.gatewaySetsIn = make([][]nodeID, len(s.plan.Locations))
	for key, id := range s.gatewaySets {
		s.gatewaySetsIn[key.location] = append(s.gatewaySetsIn[key.location], id)
	}
	for _, id := range s.order {
		n := s.nodes[id].profile
		n.cname = s.returnsCNAME(n)
		for i, l := range n.homes {
			if l != NoLocation {
				s.dependents[l] = appendOnce(s.dependents[l], id)
			}
			if child, isNode := n.static[i].node(); isNode && int(child) < len(s.plan.Profiles) {
				s.parents[child] = appendOnce(s.parents[child], id)
				n.height = max(n.height, s.nodes[child].profile.height+1)
			}
		}
	}
}

// appendOnce appends id unless it is already the last element.
func appendOnce(ids []ProfileID, id ProfileID) []ProfileID {
	if n := len(ids); n > 0 && ids[n-1] == id {
		return ids
	}
	return append(ids, id)
}

// chainsOf maps each geographic code in the client table to a list of that code and its ancestors.
func chainsOf(clients *ClientTable) map[GeoCode][]GeoCode {
	chains := map[GeoCode][]GeoCode{}
	for i := range clients.Classes() {
		leaf := clients.Info(ClassID(i)).Geo
		if chains[leaf] == nil {
			chains[leaf] = chainOf(leaf)
		}
	}
	return chains
}

// chainOf returns a code followed by its ancestors, ending with World.
func chainOf(code GeoCode) (chain []GeoCode) {
	for c := code; c != "" && c != World; c = c.Parent() {
		chain = append(chain, c)
	}
	return append(chain, World)
}

func (s *Structure) addProfile(p Profile, a *algorithm) {
	p.Endpoints = slices.Clone(p.Endpoints)
	s.plan.Profiles = append(s.plan.Profiles, p)
	n := &profileNode{
		Profile:   p,
		algorithm: a,
		id:        ProfileID(len(s.nodes)),
		first:     EndpointID(s.endpointCount),
		seed:      hashString(string(p.Name) + "#" + strconv.Itoa(p.Reroll)),
	}
	n.Endpoints = slices.Clone(p.Endpoints) // copied because compiling modifies the endpoints
	for i := range n.Endpoints {
		n.hashes = append(n.hashes, hashString(string(n.Endpoints[i].Name)))
		n.all = append(n.all, uint8(i))
	}
	s.endpointCount += len(n.Endpoints)
	s.nodes = append(s.nodes, node{profile: n})
}

// addGatewaySets adds an entry to s.nodes for each location or single gateway that an endpoint of n
// points to, unless the entry already exists.
func (s *Structure) addGatewaySets(n *profileNode) {
	for i := range n.Endpoints {
		t := &n.Endpoints[i].Target
		if t.Kind != TargetLocation && t.Kind != TargetGateway {
			continue
		}
		key := s.gatewaySetKey(n, i)
		if _, ok := s.gatewaySets[key]; ok {
			continue
		}
		minimum := 1
		if key.gateway == "" {
			minimum = max(1, s.plan.Locations[key.location].MinHealthyGateways)
		}
		s.gatewaySets[key] = nodeID(len(s.nodes))
		s.nodes = append(s.nodes, node{gatewaySet: &gatewaySet{
			location: key.location, gateway: key.gateway, byHost: key.byHost, minimum: minimum, owner: key.owner,
			seed: hashString(string(t.Location)),
		}})
	}
}

func (s *Structure) gatewaySetKey(n *profileNode, i int) gatewaySetKey {
	t := &n.Endpoints[i].Target
	key := gatewaySetKey{location: s.location[t.Location], byHost: t.ByHost}
	if n.Endpoints[i].OwnHealth {
		key.owner = gatewaySetOwner{n, i}
	}
	if t.Kind == TargetGateway {
		key.gateway = t.Node
	}
	return key
}

// compile resolves the targets of n's endpoints and finds the groups of equally ranked endpoints.
// If an identical profile has already been compiled, it reuses that result.
func (s *Structure) compile(n *profileNode, tables slotTables, prototypes map[string]*profileNode) {
	if key, ok := prototypeKey(&n.Profile); ok {
		if prototype := prototypes[key]; prototype != nil {
			n.copyFrom(prototype)
			return
		}
		prototypes[key], n.prototype = n, n
	}
	for i := range n.Endpoints {
		e := &n.Endpoints[i]
		n.locations = append(n.locations, s.locationOf(cmp.Or(e.Location, e.Target.Location)))
		n.targetLocations = append(n.targetLocations, s.locationOf(e.Target.Location))
		n.homes = append(n.homes, s.locationOf(e.Home()))
		n.static = append(n.static, s.staticChoice(n, i))
	}
	if n.algorithm.prepare != nil {
		n.algorithm.prepare(n, tables)
	}
	if n.algorithm.groups != nil {
		n.groups = slices.DeleteFunc(n.algorithm.groups(n, s.clients.ties), func(members []uint8) bool { return len(members) < 2 })
		slices.SortFunc(n.groups, slices.Compare)
		n.groups = slices.Clip(slices.CompactFunc(n.groups, slices.Equal))
	}
}

// locationOf returns the ID of a location, or NoLocation if it is not in the plan.
func (s *Structure) locationOf(name LocationName) LocationID {
	if id, ok := s.location[name]; ok {
		return id
	}
	return NoLocation
}

// staticChoice returns the nested profile, gateway set or fixed answer that endpoint i points to.
// It returns noChoice for a host name that the profile resolves to addresses (see Profile.Flatten),
// because the addresses are known only at run time.
func (s *Structure) staticChoice(n *profileNode, i int) Choice {
	set := AnswerSet{Location: NoLocation, Endpoints: []EndpointID{n.first + EndpointID(i)}}
	switch t := &n.Endpoints[i].Target; t.Kind {
	case TargetProfile:
		return nodeChoice(nodeID(s.profiles[t.Profile]))
	case TargetLocation, TargetGateway:
		return nodeChoice(s.gatewaySets[s.gatewaySetKey(n, i)])
	case TargetAddress:
		set.add(t.Addr)
	case TargetName:
		if n.Flatten {
			return noChoice
		}
		set.Name = t.Name
	}
	s.sets = append(s.sets, set)
	return Choice(len(s.sets) - 1)
}

// postOrder lists the profiles, children before parents.
func postOrder(s *Structure) []ProfileID {
	order := make([]ProfileID, 0, len(s.plan.Profiles))
	done := make([]bool, len(s.plan.Profiles))
	var visit func(id ProfileID)
	visit = func(id ProfileID) {
		if done[id] {
			return
		}
		done[id] = true
		for _, e := range s.plan.Profiles[id].Endpoints {
			if e.Target.Kind == TargetProfile {
				visit(s.profiles[e.Target.Profile])
			}
		}
		order = append(order, id)
	}
	for id := range s.plan.Profiles {
		visit(ProfileID(id))
	}
	return order
}

// returnsCNAME reports whether n answers with host names rather than addresses. Finding one host
// name is enough, because Check rejects profiles that mix both.
func (s *Structure) returnsCNAME(n *profileNode) bool {
	return slices.ContainsFunc(n.Endpoints, func(e Endpoint) bool {
		if e.Target.Kind == TargetProfile {
			return s.nodes[s.profiles[e.Target.Profile]].profile.cname
		}
		return e.Target.ByHost || e.Target.Kind == TargetName && !n.Flatten
	})
}

// NewState returns the initial State for this Structure. Everything is enabled and unchecked, and
// no gateway is known.
func (s *Structure) NewState() *State {
	return &State{
		Profiles:  make([]Switch, len(s.plan.Profiles)),
		Endpoints: make([]EndpointState, s.endpointCount),
		Locations: make([]LocationState, len(s.plan.Locations)),
	}
}

// Plan returns the plan the structure was built from. It must not be changed.
func (s *Structure) Plan() *Plan { return s.plan }

// Clients returns the table that maps client addresses to geographic and latency data.
func (s *Structure) Clients() *ClientTable { return s.clients }

// ProfileID returns the id of a profile.
func (s *Structure) ProfileID(name ProfileName) (ProfileID, bool) {
	id, ok := s.profiles[name]
	return id, ok
}

// LocationID returns the id of a location.
func (s *Structure) LocationID(name LocationName) (LocationID, bool) {
	id, ok := s.location[name]
	return id, ok
}

// EndpointID returns the id of an endpoint of a profile.
func (s *Structure) EndpointID(profile ProfileName, endpoint EndpointName) (EndpointID, bool) {
	id, ok := s.profiles[profile]
	if !ok {
		return 0, false
	}
	n := s.nodes[id].profile
	i := slices.IndexFunc(n.Endpoints, func(e Endpoint) bool { return e.Name == endpoint })
	return n.first + EndpointID(max(i, 0)), i >= 0
}

// Endpoint returns the profile of an endpoint and the endpoint's index in that profile.
func (s *Structure) Endpoint(id EndpointID) (ProfileID, int) {
	i, found := slices.BinarySearchFunc(s.nodes[:len(s.plan.Profiles)], id, func(n node, id EndpointID) int {
		return int(n.profile.first) - int(id)
	})
	if !found {
		i--
	}
	// Skip profiles without endpoints. The search can land on one, because its first EndpointID
	// equals that of the next profile.
	for len(s.plan.Profiles[i].Endpoints) == 0 {
		i++
	}
	return ProfileID(i), int(id - s.nodes[i].profile.first)
}
