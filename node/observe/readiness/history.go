package readiness

import (
	"slices"
	"time"

	"meridian/cluster/intent"
)

// observation is the input of one evaluation.
type observation struct {
	now   time.Time
	grace time.Duration // how long a serving node may take to catch up with a change
	self  *node
	peers []*node
	// uninformed is set while this node knows that a cluster exists, but not its state.
	uninformed bool
}

// awaitsRecords reports whether this node lacks records that its peers may have, although
// none has said so. Either no report has arrived, or the cluster is older than this node and
// its founder has never had a peer to compare records with.
func (o observation) awaitsRecords() bool {
	return slices.ContainsFunc(o.self.missing, func(m Need) bool { return m.Key == RecordsKey && (m.Urgent || len(o.peers) == 0) })
}

// history holds what one evaluation remembers for the next.
type history struct {
	lags map[string]lag // by node name
	own  map[Scope]roleHistory
}

// lag records since when a node has kept a plan although a newer one exists.
type lag struct {
	plan  intent.PlanVersion
	since time.Time
}

// roleHistory is the history of this node's gateway or name server.
type roleHistory struct {
	served bool      // it has been ready since the node started
	since  time.Time // since when it has had a reason to stand aside
	aside  Reason
}

// next evaluates an observation, whose nodes it modifies.
func (h history) next(o observation) (history, *State) {
	all := append([]*node{o.self}, o.peers...)
	newest := slices.MaxFunc(all, func(a, b *node) int { return a.plan.Compare(b.plan) }).plan
	next := history{lags: h.markOutdated(all, newest, o.now, o.grace), own: map[Scope]roleHistory{}}
	o.self.aside = map[Scope]Reason{}
	for _, role := range roles() {
		if o.self.has(role) {
			next.own[role] = h.own[role].next(role, o, newest)
			o.self.aside[role] = next.own[role].aside
		}
	}
	s := &State{
		Gateway: o.self.aside[Gateway], NameServer: o.self.aside[NameServer], nodes: map[string]finding{},
		Incomplete: o.self.lacks(RecordsKey) && slices.ContainsFunc(o.peers, func(p *node) bool { return !p.lacks(RecordsKey) }),
		starting:   o.self.has(Gateway) && !next.own[Gateway].served, planned: o.self.plan.Hash != "",
	}
	for _, n := range all {
		if f := findingOf(n, all, newest); f != (finding{}) {
			s.nodes[n.name] = f
		}
	}
	return next, s
}

// markOutdated sets node.outdated and returns the new lags. A lag is measured up to the
// node's last report, so that delayed reports do not count against it.
func (h history) markOutdated(all []*node, newest intent.PlanVersion, now time.Time, grace time.Duration) map[string]lag {
	lags := map[string]lag{}
	for _, n := range all {
		if planless := n.plan.Hash == "" && !newest.Provisional(); !planless && !n.behind(newest) {
			continue
		}
		l, known := h.lags[n.name]
		if !known || l.plan != n.plan {
			l = lag{n.plan, now}
		}
		lags[n.name] = l
		n.outdated = n.refused || n.plan.Hash != "" && n.plan.Provisional() || n.seen.Sub(l.since) >= grace
	}
	return lags
}

func (h roleHistory) next(role Scope, o observation, newest intent.PlanVersion) roleHistory {
	self, serving := *o.self, h.served && h.aside.Text == ""
	self.starting = !h.served
	self.outdated = self.outdated || (!h.served || h.aside.Stale) && self.behind(newest)
	reason := decide(role, &self, o.peers)
	if !reason.Stale && !h.served && o.uninformed {
		reason = Reason{Text: "it has not received the state of the other nodes yet", Stale: true}
	}
	if reason.Text == "" {
		return roleHistory{served: h.served || self.plan.Hash != ""}
	}
	if h.since.IsZero() {
		h.since = o.now
	}
	if !serving || reason.urgent || o.now.Sub(h.since) >= o.grace {
		h.aside = reason
	}
	return h
}

// findingOf combines a node's own decision with a check of its plan.
func findingOf(n *node, all []*node, newest intent.PlanVersion) finding {
	f := finding{gateway: n.aside[Gateway].Text, nameServer: n.aside[NameServer].Text}
	if !n.outdated {
		return f
	}
	f.outdated = n.describePlan(newest)
	if r := decide(Gateway, n, all); f.gateway == "" && r.urgent {
		f.gateway = r.Text
	}
	return f
}
