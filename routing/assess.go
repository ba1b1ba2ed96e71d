package routing

import (
	"cmp"
	"net/netip"
	"slices"
)

// gatewaySetState holds the status and the DNS answers of a gatewaySet.
type gatewaySetState struct {
	status Status
	// failed is true if the set has enough gateways only when counting those that have failed every
	// probe so far, but have not yet been declared down.
	failed bool

	limits  limits
	answers Answers
	rings   rings

	// failsOpen is true if all IPv4 or all IPv6 addresses are down, but DNS returns them anyway.
	failsOpen bool
}

// assessGatewaySet selects the addresses that DNS returns for a set of gateways. These are the
// addresses that are not down, or the likeliest to work if all addresses of a family are down.
//
// An answer holds up to MaxAnswer addresses of a family. If there are more, each answer takes
// consecutive addresses from a circular list. An answer holds only one host name, because a CNAME
// record has a single target.
func (p *publisher) assessGatewaySet(id nodeID) {
	gs := p.next.nodes[id].gatewaySet
	st := &gatewaySetState{}
	p.next.gatewaySetStates[int(id)-len(p.next.plan.Profiles)] = st
	st.rings = rings{size: MaxAnswer, location: gs.location}
	if gs.byHost {
		st.rings.size = 1
	}
	gateways := gs.resolveGateways(p.next.gatewaysOf(gs))
	st.status, st.failed = gs.status(gateways)
	st.limits = gs.limits(gateways)
	var up, failing, every [2][]member
	var resorts [2][]Resort
	var succeeded [2]bool
	for _, g := range gateways {
		m := member{addr: g.Addr, host: g.Host, warmup: g.Warmup}
		m.hash = hashString(m.label())
		f := m.family()
		every[f], resorts[f] = append(every[f], m), append(resorts[f], g.Detail.Resort)
		switch g.Health {
		case Down:
		case Failing:
			failing[f] = append(failing[f], m)
		case Up, Unchecked:
			up[f] = append(up[f], m)
			succeeded[f] = succeeded[f] || g.Health == Up
		}
	}
	for f := range up {
		if !succeeded[f] {
			up[f] = append(up[f], failing[f]...)
		}
		if len(up[f]) == 0 {
			up[f] = likeliest(every[f], resorts[f])
			st.failsOpen = st.failsOpen || len(every[f]) > 0
		}
		// Two host names may resolve to the same address.
		st.rings.ring[f] = slices.CompactFunc(newRing(up[f]), func(a, b member) bool { return a.addr == b.addr && a.host == b.host })
	}
	st.answers = Answers{IPv4: len(every[IPv4]) > 0, IPv6: len(every[IPv6]) > 0}
	if gs.byHost {
		st.answers = Answers{CNAME: true}
	}
	w := &windows{}
	for f := range w.ids {
		w.ids[f] = st.rings.intern(&p.next.dynamic, Family(f))
	}
	p.next.tables[id] = &lookupTable{kind: tableRing, windows: w}
}

// gatewaysOf returns the LocationState that lists the gateways of gs. This is the location's shared
// state, unless gs belongs to an endpoint that tracks gateway health separately.
func (s *Snapshot) gatewaysOf(gs *gatewaySet) *LocationState {
	shared := &s.locations[gs.location]
	if o := gs.owner; o.profile != nil {
		return cmp.Or(s.profile[o.profile.id].endpoints[o.ordinal].input.Location, shared)
	}
	return shared
}

// healthier reports whether a is healthier than b. From best to worst, the order is up,
// unchecked, failing, down.
func healthier(a, b Health) bool {
	rank := [...]int{Up: 3, Unchecked: 2, Failing: 1, Down: 0}
	return rank[a] > rank[b]
}

func (gs *gatewaySet) has(g *Gateway) bool {
	return gs.gateway == "" && !g.Behind || g.Node == gs.gateway
}

// shareGatewaySet gives a set the results of another one if their gateways and health are equal, as they are
// for most services in a location. It reports whether it has done so.
func (s *Snapshot) shareGatewaySet(id, other nodeID) bool {
	a, b := s.nodes[id].gatewaySet, s.nodes[other].gatewaySet
	sameKind := a.location == b.location && a.gateway == b.gateway && a.byHost == b.byHost && a.minimum == b.minimum
	if !sameKind || !s.gatewaysOf(a).sameGateways(s.gatewaysOf(b)) {
		return false
	}
	first := nodeID(len(s.plan.Profiles))
	s.gatewaySetStates[id-first], s.tables[id] = s.gatewaySetStates[other-first], s.tables[other]
	return true
}

// resolveGateways lists the set's gateways as they appear in DNS answers. If the set returns
// addresses, each host name is replaced by its addresses. A host name without known addresses is
// left out.
func (gs *gatewaySet) resolveGateways(l *LocationState) (out []Gateway) {
	for _, g := range l.Gateways {
		switch {
		case !gs.has(&g):
		case gs.byHost == (g.Host != ""):
			out = append(out, g)
		case !gs.byHost:
			for _, a := range l.HostAddrs[g.Host] {
				one := Gateway{Node: g.Node, Addr: a, Nodes: g.Nodes, Health: g.Health, Warmup: g.Warmup}
				if one.Detail.Resort = g.Detail.Resort; g.Detail.FamilyDown[familyOf(a)] {
					one.Health = Down
				}
				out = append(out, one)
			}
		}
	}
	return out
}

// status computes the status of a gateway set from its number of healthy nodes. A node is as
// healthy as its healthiest address. failed is true if reaching gs.minimum requires counting nodes
// that have failed every probe so far.
func (gs *gatewaySet) status(gateways []Gateway) (status Status, failed bool) {
	nodes := map[string]Gateway{}
	for _, g := range gateways {
		if seen, ok := nodes[g.Node]; gs.has(&g) && (!ok || healthier(g.Health, seen.Health)) {
			nodes[g.Node] = g
		}
	}
	return gatewaySetStatus(nodes, gs.minimum)
}

func gatewaySetStatus(nodes map[string]Gateway, minimum int) (status Status, failed bool) {
	var count [Failing + 1]int
	for _, g := range nodes {
		count[g.Health] += max(1, g.Nodes)
	}
	switch {
	case len(nodes) == 0:
		return Stopped, false
	case count[Up] >= minimum:
		return Online, false
	case count[Up]+count[Unchecked] >= minimum:
		return CheckingEndpoint, false
	case count[Up]+count[Unchecked]+count[Failing] >= minimum:
		return CheckingEndpoint, true
	default:
		return Degraded, false
	}
}

// assessEndpoint computes the status and availability tier of n's i-th endpoint, and stores them in
// st. It returns true if the endpoint is usable and has passed its probes or needs none.
func (p *publisher) assessEndpoint(n *profileNode, st *profileState, i int) (succeeded bool) {
	e, state := &n.Endpoints[i], &st.endpoints[i]
	status, drilled := p.probedStatus(n, i, state)
	if e.Serve != ServeProbed && status != Stopped {
		status, state.failed = Unmonitored, false
	}
	state.probed = status
	succeeded = status == Online || status == Unmonitored
	tier := TierAvailable
	switch {
	case status == Stopped:
		tier = TierOff
	case status == Degraded:
		tier = TierDegraded
	case drilled:
		tier = TierDrill
	}
	// Both the endpoint and its location can be disabled or partly drained. The stricter
	// setting applies.
	sw, shed := max(state.input.Switch, min(st.override, Drill)), state.input.Shed
	if l := n.homes[i]; l != NoLocation {
		sw = max(sw, p.next.locations[l].Switch)
		if e.Serve != ServePinned {
			shed = max(shed, p.next.locations[l].Shed)
		}
	}
	if e.Serve != ServePinned {
		status, tier = applyOverrides(st.override, sw, status, tier)
	}
	state.status, state.tier, state.shed = status, tier, min(shed, Slots)
	if state.steered, state.spared = 0, 0; n.Steerable() && e.Serve != ServePinned {
		state.steered = min(state.input.Steered.Slots, Slots)
		state.spared = min(state.input.Steered.Spared, state.steered)
	}
	return succeeded && tier >= TierDrill
}

// demoteFailing lowers endpoints to TierDegraded if all their probes have failed so far. This lets
// clients avoid them before a quorum of nodes has declared them down.
func (st *profileState) demoteFailing() {
	for i := range st.endpoints {
		if e := &st.endpoints[i]; e.failed {
			e.tier = min(e.tier, TierDegraded)
		}
	}
}

// markLocationDown marks the endpoints whose whole location is down. When all endpoints are
// unhealthy, DNS skips the marked ones, because they are the least likely to work. An endpoint is
// not marked if its clients have no alternative.
func (p *publisher) markLocationDown(n *profileNode, st *profileState) {
	mayFailOpen := n.HasResidency() || st.topTier == TierDegraded && !n.confinesClients()
	for i := range st.endpoints {
		e, configured := &st.endpoints[i], &n.Endpoints[i]
		hopeless := e.tier == TierDegraded && slices.Max(e.tiers[:]) <= TierDegraded && configured.checkedSeparately()
		e.locationDown = mayFailOpen && hopeless && p.next.LocationStatus(configured.Home()) == Degraded
	}
	needed := st.withoutSubstitute(n, n.all)
	for i := range n.territories {
		needed = slices.Concat(needed, st.withoutSubstitute(n, n.territories[i].members))
	}
	for _, e := range needed {
		st.endpoints[e].locationDown = false
	}
}

// withoutSubstitute returns the endpoints that must stay in DNS even if their location is down.
// members holds the indexes of endpoints that serve the same clients. The result is nil if any
// member can take over the others' traffic, and all members otherwise.
func (st *profileState) withoutSubstitute(n *profileNode, members []uint8) []uint8 {
	for _, i := range members {
		e := &st.endpoints[i]
		if !e.locationDown && e.skipped == [2]bool{} && (e.tier > TierDegraded || e.tier == TierDegraded && n.Endpoints[i].checkedSeparately()) {
			return nil
		}
	}
	return members
}

// checkedSeparately reports whether an endpoint belongs to a location, but can be down while
// that location is up.
func (e *Endpoint) checkedSeparately() bool { return e.OwnHealth || e.Bound }

// confinesClients reports whether the profile restricts clients to a subset of its endpoints. Such
// a client may get an unhealthy endpoint, or no answer, while other endpoints are up.
func (n *profileNode) confinesClients() bool {
	return n.Method == Subnet || n.ConfinesByGeography()
}

// applyOverrides adjusts an endpoint's status and tier if it is disabled or in a drill. profile is
// the setting of the whole profile, and sw is the setting of the endpoint.
func applyOverrides(profile, sw Switch, status Status, tier Tier) (Status, Tier) {
	switch {
	case profile == Off && sw != Off:
		return Inactive, TierOff
	case sw == Off:
		return Disabled, TierOff
	case sw == Drill:
		return Disabled, min(tier, TierDrill)
	default:
		return status, tier
	}
}

// probedStatus returns the status of the profile's i-th endpoint, ignoring overrides. drilled is
// true if a drill has left a nested profile with too few endpoints. It also sets state.choice and
// state.failed.
func (p *publisher) probedStatus(n *profileNode, i int, state *endpointState) (status Status, drilled bool) {
	choice := n.static[i]
	switch kind := n.Endpoints[i].Target.Kind; {
	case kind == TargetProfile:
		child, _ := choice.node()
		status, drilled, state.failed = childStatus(&n.Endpoints[i], &p.next.profile[child].summary)
	case kind == TargetLocation || kind == TargetGateway:
		at, _ := choice.node()
		gs := p.next.gatewaySetAt(at)
		status, state.failed, choice = gs.status, gs.failed, p.shortcut(choice)
	case choice == noChoice && len(state.input.Addrs) == 0:
		status, state.failed = Stopped, false
	default:
		status = [...]Status{Unchecked: CheckingEndpoint, Up: Online, Down: Degraded, Failing: CheckingEndpoint}[state.input.Health]
		state.failed = state.input.Health == Failing
	}
	if choice == noChoice && len(state.input.Addrs) > 0 {
		choice = p.flattened(n.first+EndpointID(i), state.input.Addrs)
	}
	state.choice = choice
	return status, drilled
}

// childStatus returns the status of endpoint e, which points to the nested profile child. As in
// Azure, the child needs minChildEndpoints available endpoints. drilled is true if reaching that
// minimum relies on endpoints in a drill. failed is true if it relies on endpoints that have failed
// every probe so far.
// A child below the minimum is not excluded: the parent still uses it if it has no better endpoint.
func childStatus(e *Endpoint, child *summary) (status Status, drilled, failed bool) {
	possible := child.online.plus(child.checking)
	switch {
	case child.topTier == TierOff:
		return Stopped, false, false
	case child.online.meets(e):
		return Online, false, false
	case possible.meets(e):
		return CheckingEndpoint, false, false
	case possible.plus(child.drilled).meets(e):
		return Online, true, false
	case possible.plus(child.drilled).plus(child.failed).meets(e):
		return CheckingEndpoint, child.topTier == TierDrill, true
	default:
		return Degraded, false, false
	}
}

// shortcut returns the answer of the gateway set that c points to, if the set has only one possible
// answer. This saves a table lookup in each query. Otherwise it returns c.
func (p *publisher) shortcut(c Choice) Choice {
	id, _ := c.node()
	ring := p.next.tables[id].windows.ids
	one4, one6 := len(ring[IPv4]) == 1, len(ring[IPv6]) == 1
	switch {
	case one4 && (one6 && ring[IPv4][0] == ring[IPv6][0] || len(ring[IPv6]) == 0):
		return Choice(ring[IPv4][0])
	case one6 && len(ring[IPv4]) == 0:
		return Choice(ring[IPv6][0])
	}
	return c
}

// flattened returns the answer for a host name that resolves to addrs. It keeps the first MaxAnswer
// addresses of each family.
func (p *publisher) flattened(id EndpointID, addrs []netip.Addr) Choice {
	set := AnswerSet{Location: NoLocation, Endpoints: []EndpointID{id}}
	for _, a := range addrs {
		if f := familyOf(a); f == IPv4 && len(set.IPv4) < MaxAnswer || f == IPv6 && len(set.IPv6) < MaxAnswer {
			set.add(a)
		}
	}
	return Choice(p.next.dynamic.intern(set))
}
