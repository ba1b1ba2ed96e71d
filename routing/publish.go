package routing

import (
	"maps"
	"slices"
)

// Each snapshot inherits two caches from the previous one: DNS answers, and projections (mappings
// from client to routing result). Unused entries are dropped when a cache has more entries than its
// limit below. For large plans, the limit grows to four times the number of entries in use.
const (
	maxCarriedSets        = 1 << 16
	maxCarriedProjections = 1 << 10
)

// Publish computes the Snapshot for a State. The slices of st must have the lengths that NewState
// gives them. st is not retained.
//
// prev is an earlier Snapshot whose unchanged tables are reused, or nil. It can affect the SetIDs
// and the ECS scopes (see Exact), but never the answers.
func (s *Structure) Publish(st *State, prev *Snapshot) *Snapshot {
	p := s.newPublisher(prev)
	for i := range st.Locations {
		p.setLocation(LocationID(i), &st.Locations[i])
	}
	id := EndpointID(0)
	for i, sw := range st.Profiles {
		p.setProfile(ProfileID(i), sw)
		for j := range s.nodes[i].profile.Endpoints {
			p.setEndpoint(ProfileID(i), j, &st.Endpoints[id])
			id++
		}
	}
	next := p.finish()
	if prev != nil && prev.Structure != s {
		next.inheritScopes(prev)
	}
	return next
}

// Update returns the Snapshot that results from applying a change to the State of s. It
// recomputes only the affected tables and shares the rest with s.
func (s *Snapshot) Update(c *Change) *Snapshot {
	p := s.newPublisher(s)
	for id, l := range c.Locations {
		p.setLocation(id, &l)
	}
	for id, sw := range c.Profiles {
		p.setProfile(id, sw)
	}
	for id, e := range c.Endpoints {
		profile, i := s.Endpoint(id)
		p.setEndpoint(profile, i, &e)
	}
	return p.finish()
}

// publisher derives a new Snapshot from the previous one. It recomputes the gateway sets and
// profiles that a change affects, nested profiles before their parents, and reuses the rest.
type publisher struct {
	next *Snapshot
	// prev is the snapshot whose tables may be reused, or nil if everything must be rebuilt.
	prev *Snapshot
	// dirty records, for each ProfileID, whether the profile must be recomputed.
	dirty []bool
	// edited records, for each ProfileID, whether next has its own copy of the profile's state,
	// which is safe to modify.
	edited []bool
	// todo lists the profiles to recompute. todo[h] holds those that have h levels of nested
	// profiles below them.
	todo [MaxDepth + 1][]ProfileID

	sharedStates     map[sharedStateKey]*profileState
	dirtyLocations   []LocationID // locations whose gateways have changed
	dirtyGatewaySets []nodeID     // gateway sets that must be recomputed
	// slotTables caches the weighted assignments of clients to endpoints built in this update.
	slotTables slotTables

	projOwned bool
}

// sharedStateKey is equal for profiles that can share one profileState.
type sharedStateKey struct {
	prototype *profileNode
	key       string
}

func (s *Structure) newPublisher(prev *Snapshot) *publisher {
	n := len(s.plan.Profiles)
	p := &publisher{dirty: make([]bool, n), edited: make([]bool, n), sharedStates: map[sharedStateKey]*profileState{}, slotTables: slotTables{}}
	if prev == nil || prev.Structure != s {
		p.next = s.emptySnapshot()
	} else {
		next := *prev
		next.locations, next.profile = slices.Clone(prev.locations), slices.Clone(prev.profile)
		next.gatewaySetStates, next.tables = slices.Clone(prev.gatewaySetStates), slices.Clone(prev.tables)
		p.next = &next
		if !prev.needsCompaction() {
			p.prev = prev
			return p
		}
		p.next.compact()
		p.projOwned = true
	}
	for i := range p.next.locations {
		p.dirtyLocations = append(p.dirtyLocations, LocationID(i))
	}
	for i := range p.next.profile {
		p.markDirty(ProfileID(i))
	}
	return p
}

// emptySnapshot returns a Snapshot of the initial State, with no statuses or tables computed yet.
func (s *Structure) emptySnapshot() *Snapshot {
	out := &Snapshot{
		Structure:        s,
		locations:        make([]LocationState, len(s.plan.Locations)),
		profile:          make([]*profileState, len(s.plan.Profiles)),
		gatewaySetStates: make([]*gatewaySetState, len(s.gatewaySets)),
		tables:           make([]*lookupTable, len(s.nodes)),
		dynamic:          setTable{first: SetID(len(s.sets))},
		maxSets:          maxCarriedSets, maxProjections: maxCarriedProjections,
	}
	for i := range out.profile {
		if n := s.nodes[i].profile; n.prototype == nil || n.prototype == n {
			out.profile[i] = &profileState{endpoints: make([]endpointState, len(n.Endpoints))}
		} else {
			out.profile[i] = out.profile[n.prototype.id]
		}
	}
	return out
}

// needsCompaction reports whether the cache of DNS answers or the cache of client mappings (s.proj)
// has exceeded its size limit.
func (s *Snapshot) needsCompaction() bool {
	return len(s.dynamic.sets) > s.maxSets || len(s.proj) > s.maxProjections
}

// compact empties the cache of DNS answers and drops the unused client mappings from s.proj. It
// increments s.generation, because the answers will get new SetIDs.
func (s *Snapshot) compact() {
	s.generation++
	s.maxSets = max(maxCarriedSets, 4*s.liveSets())
	s.proj, s.projByKey = s.onlyLiveProjections()
	s.maxProjections = max(maxCarriedProjections, 4*len(s.proj))
	s.dynamic = setTable{first: s.dynamic.first}
}

func (p *publisher) markDirty(id ProfileID) {
	if !p.dirty[id] {
		height := p.next.nodes[id].profile.height
		p.dirty[id], p.todo[height] = true, append(p.todo[height], id)
	}
}

// edit gives a profile a private copy of its state, so that it can be modified.
func (p *publisher) edit(id ProfileID) *profileState {
	if !p.edited[id] {
		p.markDirty(id)
		p.edited[id], p.next.profile[id] = true, p.next.profile[id].cloneInput()
	}
	return p.next.profile[id]
}

// cloneInput copies the overrides and endpoint states, but not the summary and tables computed from
// them.
func (st *profileState) cloneInput() *profileState {
	return &profileState{override: st.override, endpoints: slices.Clone(st.endpoints), key: st.key}
}

func (p *publisher) setProfile(id ProfileID, sw Switch) {
	if st := p.next.profile[id]; st.override != sw {
		p.edit(id).override = sw
	}
}

func (p *publisher) setEndpoint(id ProfileID, i int, e *EndpointState) {
	if st := p.next.profile[id]; !st.endpoints[i].input.Equal(e) {
		input := &p.edit(id).endpoints[i].input
		*input = *e
		input.Addrs = slices.Clone(e.Addrs)
		if n := p.next.nodes[id].profile; n.Endpoints[i].OwnHealth && p.prev != nil {
			at, _ := n.static[i].node()
			p.dirtyGatewaySets = append(p.dirtyGatewaySets, at)
		}
	}
}

func (p *publisher) setLocation(id LocationID, l *LocationState) {
	old := &p.next.locations[id]
	if old.equal(l) {
		return
	}
	// If p.prev is nil, every location is already marked for recomputation.
	if !old.sameGateways(l) && p.prev != nil {
		p.dirtyLocations = append(p.dirtyLocations, id)
	}
	*old = *l
	old.Gateways, old.HostAddrs = slices.Clone(l.Gateways), maps.Clone(l.HostAddrs)
	for host, addrs := range old.HostAddrs {
		old.HostAddrs[host] = slices.Clone(addrs)
	}
	for _, profile := range p.next.dependents[id] {
		p.markDirty(profile)
	}
}

// finish recomputes the gateway sets and profiles that are marked dirty, and returns the new
// Snapshot.
func (p *publisher) finish() *Snapshot {
	for _, l := range p.dirtyLocations {
		p.dirtyGatewaySets = append(p.dirtyGatewaySets, p.next.gatewaySetsIn[l]...)
	}
	for i, id := range p.dirtyGatewaySets {
		if i == 0 || !p.next.shareGatewaySet(id, p.dirtyGatewaySets[i-1]) {
			p.assessGatewaySet(id)
		}
	}
	for height := range p.todo {
		for _, id := range p.todo[height] {
			st := p.stateOf(p.next.nodes[id].profile)
			p.next.profile[id], p.next.tables[id] = st, st.table
			if p.prev == nil || p.next.profile[id].summary == p.prev.profile[id].summary {
				// The parent profiles need not be marked dirty. Either a full rebuild has already
				// marked them, or nothing that they depend on has changed.
				continue
			}
			for _, parent := range p.next.parents[id] {
				p.markDirty(parent)
			}
		}
	}
	p.next.dynamic.owned = false
	return p.next
}

// stateOf computes the state of profile n. It reuses the result of another profile if both have the
// same settings, health and overrides.
func (p *publisher) stateOf(n *profileNode) *profileState {
	st := p.next.profile[n.id]
	if n.prototype == nil {
		return p.assessProfile(n)
	}
	if p.edited[n.id] {
		st.key = st.inputKey()
	}
	key := sharedStateKey{n.prototype, st.key}
	if p.sharedStates[key] == nil {
		p.sharedStates[key] = p.assessProfile(n)
	}
	return p.sharedStates[key]
}

// assessProfile computes the status of profile n and its endpoints, and builds its lookup tables.
func (p *publisher) assessProfile(n *profileNode) *profileState {
	st := p.next.profile[n.id]
	if !p.edited[n.id] {
		st = st.cloneInput()
		p.next.profile[n.id] = st
	}
	succeeded := false
	for i := range n.Endpoints {
		succeeded = p.assessEndpoint(n, st, i) || succeeded
	}
	if succeeded {
		st.demoteFailing()
	}
	p.rankFamilies(n, st)
	st.rankStandbys()
	p.summarize(n, st)
	p.markSkipped(n, st)
	p.markLocationDown(n, st)
	if p.next.exploreThreshold != 0 {
		p.markExplorable(n, st)
	}
	st.slots = p.slotsOf(n)
	if p.prev != nil && st.sameDecisions(p.prev.profile[n.id]) {
		st.table = p.prev.profile[n.id].table
	} else {
		st.table = p.makeTables(n)
	}
	return st
}

// sameDecisions reports whether st can reuse the tables of prev. It must compare every field that
// the tables depend on.
func (st *profileState) sameDecisions(prev *profileState) bool {
	return st.override == prev.override && st.missingAddress == prev.missingAddress && st.slots == prev.slots &&
		slices.EqualFunc(st.endpoints, prev.endpoints, func(a, b endpointState) bool {
			return a.tiers == b.tiers && a.tier == b.tier && a.choice == b.choice && a.shed == b.shed &&
				a.input.Steered == b.input.Steered && a.input.Role == b.input.Role &&
				a.explorable == b.explorable && a.skipped == b.skipped && a.locationDown == b.locationDown
		})
}

// summarize computes a profile's summary from the states of its endpoints.
func (p *publisher) summarize(n *profileNode, st *profileState) {
	sum := &st.summary
	*sum = summary{}
	var families familyCoverage
	seen := [Unmonitored + 1]bool{}
	for i := range st.endpoints {
		e := &st.endpoints[i]
		seen[e.status] = true
		if e.tier == TierOff {
			// Record whether the endpoint is unusable because it has no known address. The status
			// Stopped normally means this. However, a nested profile is also Stopped if all its
			// endpoints are disabled, so check the nested profile's missingAddress too.
			child, isNode := n.static[i].node()
			lacks := !isNode || p.next.nodes[child].profile == nil || p.next.profile[child].missingAddress
			sum.missingAddress = sum.missingAddress || e.status == Stopped && lacks
			continue
		}
		a := p.answersOf(e.choice)
		families.add(a)
		sum.count(e, a)
		sum.addLimits(e, a)
	}
	sum.answers = families.every
	if n.PartialFamilies || n.algorithm.perFamily {
		sum.answers = families.some
	}
	if n.cname {
		sum.answers = Answers{CNAME: true}
	}
	sum.status = profileStatus(st.override, seen)
}

// count adds endpoint e, which returns the record types in a, to the summary's totals. The endpoint
// must not be in TierOff.
func (sum *summary) count(e *endpointState, a Answers) {
	sum.topTier = max(sum.topTier, e.tier)
	switch {
	case e.failed:
		sum.failed.add(a)
	case e.tier == TierDrill:
		sum.drilled.add(a)
	case e.tier == TierAvailable && e.status == CheckingEndpoint:
		sum.checking.add(a)
	case e.tier == TierAvailable:
		sum.online.add(a)
	}
}

// profileStatus derives a profile's status from those of its endpoints, as Azure does. Unmonitored
// counts as Online.
func profileStatus(sw Switch, seen [Unmonitored + 1]bool) Status {
	switch {
	case sw == Off:
		return Disabled
	case seen[Degraded]:
		return Degraded
	case seen[Online] || seen[Unmonitored]:
		return Online
	case seen[CheckingEndpoint]:
		return CheckingEndpoint
	default:
		return Inactive
	}
}

// answersOf returns the DNS record types of the answer, gateway set or nested profile that choice
// points to.
func (p *publisher) answersOf(choice Choice) Answers {
	id, isNode := choice.node()
	switch {
	case !isNode && choice == noChoice:
		return Answers{}
	case !isNode:
		return p.next.set(SetID(choice)).answers()
	case p.next.nodes[id].gatewaySet != nil:
		return p.next.gatewaySetAt(id).answers
	default:
		return p.next.profile[id].answers
	}
}

// liveSets estimates how many of the cached answers in s.dynamic are still in use. A shared answer
// may be counted more than once.
func (s *Snapshot) liveSets() int {
	n := 0
	for _, st := range s.profile {
		for i := range st.endpoints {
			if _, isNode := st.endpoints[i].choice.node(); !isNode && SetID(st.endpoints[i].choice) >= s.dynamic.first {
				n++
			}
		}
	}
	for _, p := range s.tables {
		if p.kind == tableRing {
			n += len(p.windows.ids[IPv4]) + len(p.windows.ids[IPv6])
		}
	}
	return n
}

// internProjection looks up a mapping from clients to routing results by its cache key, and returns
// its index in p.next.proj. If the mapping is not cached, it calls fill to build it.
func (p *publisher) internProjection(key []byte, fill func() *projection) int32 {
	if i, ok := p.next.projByKey[string(key)]; ok {
		return i
	}
	if !p.projOwned {
		p.next.proj = slices.Clone(p.next.proj)
		p.next.projByKey = maps.Clone(p.next.projByKey)
		p.projOwned = true
	}
	if p.next.projByKey == nil {
		p.next.projByKey = map[string]int32{}
	}
	i := int32(len(p.next.proj))
	p.next.proj = append(p.next.proj, fill())
	p.next.projByKey[string(key)] = i
	return i
}
