package routing

import (
	"cmp"
	"slices"
	"strconv"
)

// Structure is a compiled plan and client table: everything that does not
// depend on health. It is immutable.
type Structure struct {
	plan       *Plan
	exploring  uint64 // Plan.Exploration as a number of draws
	clients    *ClientTable
	nodes      []node
	order      []ProfileID   // children before parents
	parents    [][]ProfileID // by ProfileID: the profiles that nest it
	dependents [][]ProfileID // by LocationID: the profiles with an endpoint that belongs to it
	placesAt   [][]nodeID    // by LocationID
	profiles   map[ProfileName]ProfileID
	places     map[placeKey]nodeID
	location   map[LocationName]LocationID
	sets       []AnswerSet // those that do not depend on a State; SetIDs from 0
	seeds      []uint64    // by nodeID: seeds for distributing clients
	ends       int         // number of endpoints
	chains     map[GeoCode][]GeoCode

	boundaries map[ProfileID]*boundaries // nil if no profile has Residency
	reach      [][]LocationName          // by ProfileID, the locations of its tree; set with boundaries
}

type placeKey struct {
	location LocationID
	gateway  string
	byHost   bool
	owner    placeOwner
}

// Build compiles a plan. If Check finds errors, Build returns all of them as Issues.
func Build(p *Plan, clients *ClientTable) (*Structure, error) {
	if issues := Check(p).Errors(); len(issues) > 0 {
		return nil, issues
	}
	return build(p, clients), nil
}

// WithClients returns the Structure of the same plan for another client table.
// Plan returns the same pointer for both, and ids of profiles, endpoints and
// locations are the same.
func (s *Structure) WithClients(clients *ClientTable) *Structure {
	out := build(s.plan, clients)
	out.plan = s.plan
	return out
}

// build compiles a plan that has been checked.
func build(p *Plan, clients *ClientTable) *Structure {
	s := &Structure{
		plan:      &Plan{Exploration: p.Exploration},
		exploring: explorationThreshold(p.Exploration),
		clients:   clients,
		profiles:  map[ProfileName]ProfileID{},
		places:    map[placeKey]nodeID{},
		location:  map[LocationName]LocationID{},
		chains:    chainsOf(clients),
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
		s.addPlaces(s.nodes[i].profile)
	}
	tables, models := slotTables{}, map[string]*profileNode{}
	for i := range s.plan.Profiles {
		s.compile(s.nodes[i].profile, tables, models)
	}
	for i := range s.nodes {
		s.seeds = append(s.seeds, s.nodes[i].seed())
	}
	s.order = postOrder(s)
	s.connect()
	s.findBoundaries()
	return s
}

// connect records dependencies: changes are followed along these lists.
func (s *Structure) connect() {
	s.parents = make([][]ProfileID, len(s.plan.Profiles))
	s.dependents = make([][]ProfileID, len(s.plan.Locations))
	s.placesAt = make([][]nodeID, len(s.plan.Locations))
	for key, id := range s.places {
		s.placesAt[key.location] = append(s.placesAt[key.location], id)
	}
	for _, id := range s.order {
		n := s.nodes[id].profile
		n.name = s.answersNames(n)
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

// appendOnce appends id unless it is the last already.
func appendOnce(ids []ProfileID, id ProfileID) []ProfileID {
	if n := len(ids); n > 0 && ids[n-1] == id {
		return ids
	}
	return append(ids, id)
}

// chainsOf returns, for each code of the table, the code and those above it.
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

// chainOf returns a code and those above it.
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
		first:     EndpointID(s.ends),
		seed:      hashString(string(p.Name) + "#" + strconv.Itoa(p.Reroll)),
	}
	n.Endpoints = slices.Clone(p.Endpoints) // compiled in place; the plan itself stays unchanged
	for i := range n.Endpoints {
		n.hashes = append(n.hashes, hashString(string(n.Endpoints[i].Name)))
		n.everyone = append(n.everyone, uint8(i))
	}
	s.ends += len(n.Endpoints)
	s.nodes = append(s.nodes, node{profile: n})
}

// addPlaces adds a node for every place that n's endpoints name.
func (s *Structure) addPlaces(n *profileNode) {
	for i := range n.Endpoints {
		t := &n.Endpoints[i].Target
		if t.Kind != TargetLocation && t.Kind != TargetGateway {
			continue
		}
		key := s.placeKey(n, i)
		if _, ok := s.places[key]; ok {
			continue
		}
		minimum := 1
		if key.gateway == "" {
			minimum = max(1, s.plan.Locations[key.location].MinHealthyGateways)
		}
		s.places[key] = nodeID(len(s.nodes))
		s.nodes = append(s.nodes, node{place: &place{
			location: key.location, gateway: key.gateway, byHost: key.byHost, minimum: minimum, owner: key.owner,
			seed: hashString(string(t.Location)),
		}})
	}
}

func (s *Structure) placeKey(n *profileNode, i int) placeKey {
	t := &n.Endpoints[i].Target
	key := placeKey{location: s.location[t.Location], byHost: t.ByHost}
	if n.Endpoints[i].OwnHealth {
		key.owner = placeOwner{n, i}
	}
	if t.Kind == TargetGateway {
		key.gateway = t.Node
	}
	return key
}

// compile resolves the references of n's endpoints and finds its groups of
// equals, or takes all of that from its model.
func (s *Structure) compile(n *profileNode, tables slotTables, models map[string]*profileNode) {
	if key, ok := modelKey(&n.Profile); ok {
		if model := models[key]; model != nil {
			n.follow(model)
			return
		}
		models[key], n.model = n, n
	}
	for i := range n.Endpoints {
		e := &n.Endpoints[i]
		n.where = append(n.where, s.locationOf(cmp.Or(e.Location, e.Target.Location)))
		n.stands = append(n.stands, s.locationOf(e.Target.Location))
		n.homes = append(n.homes, s.locationOf(e.Home()))
		n.static = append(n.static, s.staticChoice(n, i))
	}
	if n.algorithm.prepare != nil {
		n.algorithm.prepare(n, tables)
	}
	if n.algorithm.equals != nil {
		n.groups = slices.DeleteFunc(n.algorithm.equals(n, s.clients.ties), func(members []uint8) bool { return len(members) < 2 })
		slices.SortFunc(n.groups, slices.Compare)
		n.groups = slices.Clip(slices.CompactFunc(n.groups, slices.Equal))
	}
}

// locationOf returns the id of a location; NoLocation if the plan has none of
// that name.
func (s *Structure) locationOf(name LocationName) LocationID {
	if id, ok := s.location[name]; ok {
		return id
	}
	return NoLocation
}

// staticChoice returns what endpoint i leads to, if that does not depend on a
// State.
func (s *Structure) staticChoice(n *profileNode, i int) Choice {
	set := AnswerSet{Location: NoLocation, Endpoints: []EndpointID{n.first + EndpointID(i)}}
	switch t := &n.Endpoints[i].Target; t.Kind {
	case TargetProfile:
		return choose(nodeID(s.profiles[t.Profile]))
	case TargetLocation, TargetGateway:
		return choose(s.places[s.placeKey(n, i)])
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

// answersNames reports whether the leaves of n's tree are names. Check has
// refused mixtures, so one leaf decides; a tree without leaves has none.
func (s *Structure) answersNames(n *profileNode) bool {
	return slices.ContainsFunc(n.Endpoints, func(e Endpoint) bool {
		if e.Target.Kind == TargetProfile {
			return s.nodes[s.profiles[e.Target.Profile]].profile.name
		}
		return e.Target.ByHost || e.Target.Kind == TargetName && !n.Flatten
	})
}

// NewState returns a State of the right sizes in which everything is on and
// unchecked and no gateway is known.
func (s *Structure) NewState() *State {
	return &State{
		Profiles:  make([]Switch, len(s.plan.Profiles)),
		Endpoints: make([]EndpointState, s.ends),
		Locations: make([]LocationState, len(s.plan.Locations)),
	}
}

// Plan returns the plan the structure was built from. It must not be changed.
func (s *Structure) Plan() *Plan { return s.plan }

// Clients returns the client table.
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

// Endpoint returns the profile of an endpoint and its place there.
func (s *Structure) Endpoint(id EndpointID) (ProfileID, int) {
	i, found := slices.BinarySearchFunc(s.nodes[:len(s.plan.Profiles)], id, func(n node, id EndpointID) int {
		return int(n.profile.first) - int(id)
	})
	if !found {
		i--
	}
	for len(s.plan.Profiles[i].Endpoints) == 0 { // empty profiles share a first id with the next
		i++
	}
	return ProfileID(i), int(id - s.nodes[i].profile.first)
}
