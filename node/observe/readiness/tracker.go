package readiness

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// minGrace is observation.grace in a small cluster.
	minGrace = 10 * time.Second
	// startTimeout limits how long Start waits for the plan and the records.
	startTimeout = 2 * time.Second
	startPoll    = 50 * time.Millisecond
	// maxNeeds limits the needs in a report.
	maxNeeds = 64
)

// Options are the parameters of New. All are required.
type Options struct {
	Self     intent.Node // this node's name, location and roles
	Existing bool        // cluster.existing
	Registry members.View
	Live     func() *snapshot.Live // returns nil if there is no plan yet

	Missing         func(*snapshot.Live) []Need // lists what this node lacks; its argument may be nil
	NewestPlan      func() intent.PlanVersion   // returns the newest plan that a primary has announced
	PlanRefused     func() bool                 // reports whether this node has failed to apply the newest plan
	KeepsProtection func() bool                 // reports whether the refused plan would let more clients in; may be nil
	Changed         func()                      // called when a node starts or stops standing aside

	Event  func(kind, subject, format string, args ...any)
	Logger *slog.Logger
}

// Tracker keeps the State up to date. It is safe for concurrent use.
type Tracker struct {
	o     Options
	state atomic.Pointer[State]

	mu      sync.Mutex // serializes Update, so that an older State is never applied after a newer one
	started time.Time  // zero until Start
	history history
}

// New returns a Tracker that evaluates nothing until Start.
func New(o Options) *Tracker {
	t := &Tracker{o: o}
	t.state.Store(&State{starting: o.Self.Has(intent.RoleGateway)})
	return t
}

// State returns the result of the last evaluation.
func (t *Tracker) State() *State { return t.state.Load() }

// Start makes the first decision, and must be called before the node serves. It waits
// briefly for a node that is still catching up, so that its first clients are not refused.
func (t *Tracker) Start(ctx context.Context) {
	t.mu.Lock()
	t.started = time.Now()
	t.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for t.Update(); t.State().Gateway.Stale || t.State().NameServer.Stale; t.Update() {
		if !backoff.Sleep(ctx.Done(), startPoll) {
			return
		}
	}
}

// Update evaluates all nodes again. It must be called every second, and after a plan is applied.
func (t *Tracker) Update() {
	t.mu.Lock()
	defer t.mu.Unlock()
	before, after := t.evaluate()
	if before.equal(after) {
		return
	}
	t.o.Changed()
	name := t.o.Self.Name
	switch was, why := cmp.Or(before.Gateway.Text, before.NameServer.Text), cmp.Or(after.Gateway.Text, after.NameServer.Text); why {
	case was:
	case "":
		t.o.Logger.Info("node no longer stands aside")
		t.o.Event(catalogue.NodeReady, "node/"+name, "node %s no longer stands aside", name)
	default:
		t.o.Logger.Info("node stands aside", "reason", why)
		t.o.Event(catalogue.NodeNotReady, "node/"+name, "node %s stands aside because %s", name, why)
	}
}

func (t *Tracker) evaluate() (before, after *State) {
	before = t.State()
	if t.started.IsZero() {
		return before, before
	}
	now := time.Now()
	o := t.observe(now)
	t.history, after = t.history.next(o)
	if o.self.lacks(RecordsKey) && len(o.peers) > 0 {
		after.waiting = cmp.Or(before.waiting, now)
	}
	after.since = map[string]time.Time{}
	for name := range after.nodes {
		after.since[name] = cmp.Or(before.since[name], now)
	}
	t.state.Store(after)
	return before, after
}

func (t *Tracker) observe(now time.Time) observation {
	l, others, reports, gossip := t.o.Live(), t.o.Registry.Others(), t.o.Registry.Reports(), t.o.Registry.Gossip()
	o := observation{now: now, grace: minGrace + 10*members.BatchInterval(len(others)+1), self: describe(t.o.Self, l)}
	o.self.seen, o.self.refused, o.self.missing = now, t.o.PlanRefused(), t.missing(l)
	o.self.protects = t.protects()
	if l != nil {
		o.self.plan, o.self.inactive = l.Version, l.LeavesOut(o.self.location)
	}
	for _, r := range others {
		// A node with this node's name is the one that it replaces. A starting node can have
		// reports before it has joined gossip.
		report, known := reports[r.ID]
		if known && r.Name != o.self.name && (gossip[r.ID].State.Live() || report.InContact(now)) {
			o.peers = append(o.peers, describePeer(r, &report, l))
		}
	}
	o.uninformed = t.o.Existing && o.self.plan.Provisional() || len(gossip) > 1 && now.Sub(t.started) < minGrace && o.awaitsRecords()
	if o.self.lacks(RecordsKey) {
		o.peers = append(o.peers, t.silentPeers(l, reports, gossip)...)
	}
	return o
}

// silentPeers describes the running nodes that have sent no report, which is how a cluster
// with pinned trust treats a node that is not listed. They are assumed to be up to date. Only
// nodes that registered before this one count, so that the oldest node always keeps serving.
func (t *Tracker) silentPeers(l *snapshot.Live, reports map[cluster.NodeID]members.Report, gossip map[cluster.NodeID]cluster.Member) (out []*node) {
	newest := t.o.NewestPlan()
	for _, r := range t.o.Registry.Registered() {
		if r.ID == t.o.Registry.ID() || newest.Provisional() {
			break
		}
		if _, reported := reports[r.ID]; !reported && r.Name != t.o.Self.Name && gossip[r.ID].State.Live() {
			n := describe(r.Node, l)
			n.plan, n.inactive = newest, r.State != intent.Active
			out = append(out, n)
		}
	}
	return out
}

func (t *Tracker) protects() bool { return t.o.KeepsProtection != nil && t.o.KeepsProtection() }

// missing returns this node's needs in a stable order, with those of APIs last.
func (t *Tracker) missing(l *snapshot.Live) []Need {
	all := t.o.Missing(l)
	slices.SortFunc(all, func(a, b Need) int { return cmp.Or(cmp.Compare(b.Scope, a.Scope), cmp.Compare(a.Key, b.Key)) })
	return all[:min(len(all), maxNeeds)]
}

// Report returns this node's readiness for a report about the plan of l, which may be nil.
func (t *Tracker) Report(l *snapshot.Live) nodereport.Readiness {
	s := t.State()
	out := nodereport.Readiness{
		Starting: s.starting, ChecksDates: true, Protects: t.protects(),
		Gateway:    shorten.To(s.Gateway.Text, nodereport.MaxProblemText),
		NameServer: shorten.To(s.NameServer.Text, nodereport.MaxProblemText),
	}
	for _, m := range t.missing(l) {
		out.Missing = append(out.Missing, nodereport.Need{Key: m.Key, Scope: string(m.Scope)})
	}
	return out
}

// describe returns what a registration and the active snapshot say about a node.
func describe(r intent.Node, l *snapshot.Live) *node {
	n := &node{name: r.Name, location: routing.LocationName(r.Location), roles: r.Roles}
	if l == nil {
		return n
	}
	n.disabled = l.Assess(n.location).Withheld()
	for _, g := range l.Index.Gateways[n.location] {
		if g.Name == n.name || slices.Contains(g.Nodes, n.name) {
			if n.down = l.Health(g.Target) == routing.Down; !n.down {
				break
			}
		}
	}
	return n
}

func describePeer(r members.Registration, report *members.Report, l *snapshot.Live) *node {
	n, own := describe(r.Node, l), &report.Readiness
	n.seen, n.plan, n.protects = report.LastSeen, report.Plan(), own.Protects
	n.inactive, n.starting = r.State != intent.Active || report.Unassigned, own.Starting
	if own.Gateway != "" || own.NameServer != "" {
		n.aside = map[Scope]Reason{Gateway: {Text: own.Gateway}, NameServer: {Text: own.NameServer}}
	}
	for _, m := range own.Missing[:min(len(own.Missing), maxNeeds)] {
		n.missing = append(n.missing, Need{Key: m.Key, Scope: Scope(m.Scope)})
	}
	return n
}
