package healthprobe

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/routing"
)

// A failed probe can say more about the place from which it was sent than about its target. This
// file reinterprets such results with what the node knows:
//
//   - Many networks cannot reach their own public addresses (NAT without hairpin). A target in
//     this location that has never responded is left to the other locations.
//   - A location can lose one address family, or only its public side, and stay in the cluster. It
//     then sees all others as down, just as they see it. A node therefore votes on silence only if
//     something shows that its own path has worked since the silence began. Without that, only its
//     own name server may follow the vote, and only if resolvers cannot reach it over the other family.

// Surroundings is what a node of a cluster knows besides its probes.
type Surroundings struct {
	Peers   bool // other locations probe too
	Silent  bool // all nodes of some other location are out of contact
	Serving bool // this node's gateway accepts requests
	// Peered holds the other locations that are in contact over a private network, which says nothing
	// about their public side or ours.
	Peered map[routing.LocationName]bool
	// Returned holds the locations that have just come back into contact.
	Returned map[routing.LocationName]bool
	// NameServers lists those of the other locations, as IP:port. A response shows that this location's
	// public network works, but their silence shows nothing.
	NameServers []string
	// StandbyID is the Observer of this node's rows at the other nodes. It is empty on a standalone node.
	StandbyID string
}

// vantage interprets probe results with the evidence about this location's own network.
type vantage struct {
	opt              *Options
	publicReferences [2]references // by family
	peerServers      [2]references // likewise; see Surroundings.NameServers

	mu                *sync.Mutex // Monitor.mu, which guards all below
	watches           *watchSet
	around            Surroundings
	paths             [2]publicPath // by family
	recent            []sample      // the oldest is about arrivalDelay old
	neighborsPrompted time.Time
	cutOffUntil       time.Time                          // see Electorate.CutOffUntil
	reconnected       map[routing.LocationName]time.Time // when each location last came back into contact
}

// SetSurroundings replaces the Surroundings. It must be called about once a second. The caller must
// not modify s.Peered afterwards.
func (m *Monitor) SetSurroundings(s Surroundings) {
	v := &m.vantage
	for f := range v.peerServers {
		v.peerServers[f].set(publicOnly(s.NameServers, routing.Family(f)))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.Serving != v.around.Serving {
		for _, w := range m.watches.sorted {
			if v.infers(w) {
				w.probeAgain()
			}
		}
	}
	for location, returned := range s.Returned {
		if returned {
			v.reconnected[location] = time.Now()
		}
	}
	v.around = s
	v.recent = append(v.recent, sample{time.Now(), m.opt.LastQueries(), m.opt.LastConnections()})
	for f := range v.paths {
		v.paths[f].noteQuery(m.opt.LastQueries().Public[f])
	}
	for len(v.recent) > 1 && time.Since(v.recent[1].at) >= arrivalDelay {
		v.recent = v.recent[1:]
	}
}

// arrivalDelay is how long it takes until arriving traffic counts as evidence. When a location's
// network returns, the probes that were sent before must not count as failures of their targets.
const arrivalDelay = 2 * time.Second

// sample holds the arrivals up to some time.
type sample struct {
	at                   time.Time
	queries, connections arrivals.Times
}

// arrived returns the arrivals that count as evidence. The lock is held.
func (v *vantage) arrived() sample {
	if len(v.recent) == 0 {
		return sample{}
	}
	return v.recent[0]
}

// infers reports whether w is this node's own gateway, and cannot be probed. The lock is held.
func (v *vantage) infers(w *watch) bool { return w.hidden && w.target.Node == v.opt.Node }

// knownFailure returns the result for this node's own gateway if no probe is needed to know that it fails.
func (v *vantage) knownFailure(w *watch) (r Result, fails bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	r = Result{At: time.Now(), Addr: w.target.Addr, Reason: ReasonStatus, Answered: true}
	r.Detail = "this node's gateway cannot serve requests"
	return r, v.infers(w) && !v.around.Serving
}

// publicPath is the evidence about this location's public network in one address family.
type publicPath struct {
	used     bool      // this location has a target on it
	hairpins bool      // one of those has responded
	worked   time.Time // when it was last seen to work, apart from arrivals

	queriedSince, lastQuery time.Time // the latest run of queries; see steadyGap

	doubtedSince    time.Time // start of the latest silence that is unexplained; void once the path works
	silent          map[routing.LocationName]bool
	referenceSilent bool
}

// needsHairpin records a probe of a public address of this location. It reports whether the probe
// may have failed only because the network cannot reach its own addresses.
func (p *publicPath) needsHairpin(r *Result) bool {
	p.used, p.hairpins = true, p.hairpins || r.OK() && !r.onlyICMP
	return !p.hairpins && (r.unanswered() || r.Reason.Failure() && r.onlyICMP)
}

func familyOf(a netip.Addr) routing.Family { return routing.Client{Addr: a.Unmap()}.Family() }

// lastWorked returns when the public path was last seen to work. The lock is held.
func (v *vantage) lastWorked(f routing.Family) time.Time {
	return arrivals.Latest(v.paths[f].worked, v.arrived().queries.Public[f], v.arrived().connections.Public[f])
}

// interpret changes a result that this node's position explains.
func (v *vantage) interpret(ctx context.Context, w *watch, a *attempt) {
	if w.target.Location == v.opt.Location {
		v.interpretOwn(w, a)
		return
	}
	if w.target.Location == "" && v.interpretUnplaced(w, a) {
		return
	}
	since, doubtful := v.doubts(w, &a.Result)
	if !doubtful {
		v.repeatFirstSilence(w, a, since)
		return
	}
	f := familyOf(a.Addr)
	anchor := v.checkPublicPath(ctx, f, since)
	v.mu.Lock()
	defer v.mu.Unlock()
	path := &v.paths[f]
	if anchor == AnchorAnswered {
		path.worked = time.Now()
	}
	if v.lastWorked(f).After(since) {
		w.doubted = false
		return
	}
	if v.lastWorked(f).After(path.doubtedSince) || path.silent == nil {
		path.silent = map[routing.LocationName]bool{}
	}
	path.doubtedSince, path.referenceSilent = arrivals.Latest(path.doubtedSince, since), anchor == AnchorNoResponse
	if w.reached {
		path.silent[w.target.Location] = true
	}
	if !v.lastWorked(1 - f).After(since) {
		// If this location's public side is lost, no resolver sees the answers of its name server.
		return
	}
	w.observed = time.Time{}
	a.blameOwnNetwork()
}

// blameOwnNetwork makes a failure inconclusive.
func (a *attempt) blameOwnNetwork() {
	a.Detail = fmt.Sprintf("%s, but nothing shows that this location's own public %s network works",
		a.Reason, familyOf(a.Addr))
	a.Reason = ReasonOwnNetwork
}

// repeatFirstSilence discards the first timeout of a target that was down but still responded, and probes
// again. Otherwise its rank would drop before the other address family shows whose network has failed.
// since is the start of the silence, or zero if this node's network cannot be the cause.
func (v *vantage) repeatFirstSilence(w *watch, a *attempt, since time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	first := !since.IsZero() && w.silentProbes == 1 && w.tracker.votesDown() && w.last.Answered
	if f := familyOf(a.Addr); first && v.paths[1-f].used && !v.lastWorked(f).After(since) {
		a.blameOwnNetwork()
		v.promptNeighbors(w)
		w.probeAgain()
	}
}

// checkPublicPath probes the public references of a family, or else the name servers of other locations.
func (v *vantage) checkPublicPath(ctx context.Context, f routing.Family, notBefore time.Time) Anchor {
	anchor := v.publicReferences[f].check(ctx, notBefore)
	if anchor == AnchorNone && v.peerServers[f].check(ctx, notBefore) == AnchorAnswered {
		return AnchorAnswered
	}
	return anchor
}

// doubts records the result of a target in another location. It reports whether the result would
// count as down although this location may be the one that has lost its path, and since when.
func (v *vantage) doubts(w *watch, r *Result) (since time.Time, doubtful bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	defer func() { w.doubted, w.reprobing = doubtful, false }()
	if !arrivals.IsPublic(r.Addr) {
		return since, false
	}
	f := familyOf(r.Addr)
	// A loss of contact explains the silence up to its end. Traffic from the moment of the return says
	// nothing about a path that has failed again since.
	if !w.silentSince.After(v.reconnected[w.target.Location]) {
		w.silentSince = r.At
	}
	w.silentProbes++
	if r.Answered || r.OK() {
		worked := time.Now()
		if !r.OK() { // the path may have failed while the probe waited for its timeout
			worked = r.At
		}
		v.paths[f].worked, w.silentSince, w.silentProbes = arrivals.Latest(v.paths[f].worked, worked), time.Time{}, 0
	}
	// Without a target of its own on this path, a location that is wrong sees all alike.
	if !r.unanswered() || r.Reason == ReasonDrill || !v.around.Peers || !v.paths[f].used {
		return since, false
	}
	since = w.silentSince
	if v.lastWorked(f).After(since) {
		return since, false
	}
	if w.tracker.streak.ok {
		v.promptNeighbors(w)
	}
	inContact := v.around.Peered[w.target.Location] || v.lastWorked(1-f).After(since)
	return since, inContact && w.wouldBeDown(r)
}

// wouldBeDown reports whether w is down once a probe without a response has been counted. The tracker
// alone cannot tell, because overlapping probes reach it later, and not at all while the prober is isolated.
func (w *watch) wouldBeDown(r *Result) bool {
	return w.silentProbes > w.target.Check.Tolerated || w.tracker.votesDown() || w.tracker.Drops(*r)
}

// promptNeighbors probes one address of each family in every other location, so that their results
// are known before w is judged. The lock is held.
func (v *vantage) promptNeighbors(w *watch) {
	if time.Since(v.neighborsPrompted) < w.target.Check.Timeout {
		return
	}
	v.neighborsPrompted = time.Now()
	type place struct {
		location routing.LocationName
		family   routing.Family
	}
	prompted := map[place]bool{}
	for _, other := range v.watches.sorted {
		at := place{other.target.Location, familyOf(other.last.Addr)}
		responds := other.last.OK() || other.last.Answered
		if other != w && responds && other.target.Check.FastInterval > 0 && !prompted[at] {
			prompted[at] = true
			other.probeAgain()
		}
	}
}

// interpretOwn is interpret for a target in this node's location.
// If the node cannot reach its own gateway from inside, it votes up while that gateway is serving. It leaves
// any other such target to the other locations.
func (v *vantage) interpretOwn(w *watch, a *attempt) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f, public := familyOf(a.Addr), arrivals.IsPublic(a.Addr)
	needsHairpin := public && v.paths[f].needsHairpin(&a.Result)
	w.hidden = v.around.Peers && !w.reached && a.Reason.Failure() && a.Reason != ReasonDrill && (needsHairpin || w.contradicted)
	switch {
	case public && v.hasLost(f):
		a.Reason, a.Answered = ReasonUnreachable, true
		if v.paths[f].trafficStopped() {
			a.Reason = ReasonNetworkLost
		}
		a.Detail, a.inferred = fmt.Sprintf("this location has lost its public %s network", f), true
	case !w.hidden:
	case v.infers(w) && v.around.Serving && !w.refuted:
		a.Detail = fmt.Sprintf("this node's gateway is serving, although its address cannot be probed from here (%s)", a.Reason)
		a.Reason, a.Answered, a.inferred = ReasonOK, true, true
	default:
		a.Detail = fmt.Sprintf("%s; this location's own address has never responded from here", a.Reason)
		v.discard(w, a, ReasonNoHairpin)
	}
}

// interpretUnplaced handles a target whose location is unknown, and which may therefore be in this
// one. It reports whether it has changed the result.
func (v *vantage) interpretUnplaced(w *watch, a *attempt) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if w.hidden = w.contradicted && !w.reached && a.Reason.Failure() && a.Reason != ReasonDrill; w.hidden {
		a.Detail = fmt.Sprintf("%s; it has never responded here, although it does in other locations", a.Reason)
		v.discard(w, a, ReasonNeverReached)
	}
	return w.hidden
}

// discard makes a failure inconclusive, and withdraws the vote that earlier ones have led to. The lock is held.
func (v *vantage) discard(w *watch, a *attempt, why Reason) {
	a.Reason, a.Answered = why, false
	w.observed, w.last = time.Time{}, Result{Reason: ReasonUnchecked}
	if w.tracker.health != routing.Unchecked || w.tracker.reason != ReasonUnchecked {
		w.tracker = NewTracker(w.target.ID, w.target.Check, time.Now())
	}
	v.watches.recount(w)
}

// hasLost reports whether this location, rather than the others, must have lost its public path: a
// reference on it is silent too, or several locations are while the other family works. The lock is held.
func (v *vantage) hasLost(f routing.Family) bool {
	path := &v.paths[f]
	if len(path.silent) == 0 || v.lastWorked(f).After(path.doubtedSince) {
		return false
	}
	return path.referenceSilent || len(path.silent) > 1 && v.lastWorked(1-f).After(path.doubtedSince)
}

// Queries are steady if they have arrived for steadyTime without a pause longer than steadyGap.
const (
	steadyTime = 10 * time.Second
	steadyGap  = 2500 * time.Millisecond
)

// noteQuery records the time of the latest query from a public address.
func (p *publicPath) noteQuery(at time.Time) {
	if at.Sub(p.lastQuery) > steadyGap {
		p.queriedSince = at
	}
	p.lastQuery = at
}

// QueriesStopped returns when steady queries in an address family ended, if none has arrived for a while
// since. Otherwise it returns the zero time.
func (m *Monitor) QueriesStopped(f routing.Family) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := &m.vantage.paths[f]; p.wasSteady() && time.Since(p.lastQuery) >= steadyTime {
		return p.lastQuery
	}
	return time.Time{}
}

func (p *publicPath) wasSteady() bool { return p.lastQuery.Sub(p.queriedSince) >= steadyTime }

// trafficStopped reports whether steady queries ended when the path came into doubt. Without that,
// the reference may just have been lost along with another location.
func (p *publicPath) trafficStopped() bool {
	return p.wasSteady() && p.doubtedSince.Sub(p.lastQuery) < queryEvidence
}

// followOthers learns from the votes of other locations. The lock is held.
func (v *vantage) followOthers(w *watch, h targetHistory, now time.Time) {
	addr := cmp.Or(w.trouble.Addr, w.last.Addr)
	if w.doubted && !w.reprobing && v.lastWorked(familyOf(addr)).After(w.silentSince) {
		w.reprobing = true
		w.probeAgain()
	}
	// A vote is as old as the time that it takes to change.
	voted := now.Add(-w.target.Check.DetectionTime() - rowGrace)
	if w.target.Location == v.opt.Location && arrivals.IsPublic(addr) {
		v.followOwnPath(w, familyOf(addr), h, voted)
	}
	w.refuted = h.refuted || w.refuted && !h.reachedByOthers
	if h.reachedByAny && !w.reached && w.tracker.votesDown() && w.tracker.failingSince(now).Before(voted) {
		w.contradicted = true
	}
}

// followOwnPath is followOthers for a public address of this location. The lock is held.
func (v *vantage) followOwnPath(w *watch, f routing.Family, h targetHistory, voted time.Time) {
	if h.reachedByOthers {
		v.paths[f].worked = arrivals.Latest(v.paths[f].worked, voted)
	}
	if lost := v.hasLost(f); lost && !w.tracker.votesDown() || !lost && w.last.Reason == ReasonNetworkLost {
		w.probeAgain()
	}
}

// publicOnly returns the references that have a public address of a family.
func publicOnly(references []string, f routing.Family) (out []string) {
	for _, r := range references {
		if a, err := netip.ParseAddrPort(r); err == nil && arrivals.IsPublic(a.Addr()) && familyOf(a.Addr()) == f {
			out = append(out, r)
		}
	}
	return out
}

// HasPublicReference reports whether a reference can show that this location's public network works
// in an address family.
func (m *Monitor) HasPublicReference(f routing.Family) bool {
	return m.vantage.publicReferences[f].configured()
}

// CheckReferences finds out whether this node would trust its network if a location fell silent now.
// The result is Row.Unanchored.
func (m *Monitor) CheckReferences(ctx context.Context) {
	anchor := m.references.check(ctx, time.Now())
	if anchor == AnchorNoResponse { // one packet may have been lost
		anchor = m.references.probeAll(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.referencesSilent = anchor == AnchorNoResponse
}

// unanchored returns Row.Unanchored. The lock is held.
func (m *Monitor) unanchored() bool {
	return m.referencesSilent && (m.opt.RequireReference || m.opt.LastQueries().AnyPublic().IsZero())
}
