package current

import (
	"maps"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Live is what the node serves at a moment. It is immutable; readers load it
// once for each request and use it throughout.
type Live struct {
	*Folding
	Number   uint64 // counts publishes
	At       time.Time
	Intents  []intent.Held // what operators want
	Outcome  *intent.Outcome
	Snapshot *routing.Snapshot
	View     *dnsserver.View
	Texts    []dnsserver.Text // TXT records besides those of the plan
	news     Changes          // since the publish before
	Alone    bool             // this node has had no contact to most locations for a while
	Rejected string           // why a newer document is not served; empty: there is none
	Durable  bool             // the document is safe on this node's disk
}

// viewAfter makes the answers that replace those of prev, which may be nil.
// They are marked if this node has no contact to most others. lifetimes limits
// the TTL of flattened names.
func (l *Live) viewAfter(prev *Live, lifetimes map[dnswire.Name]*Lifetime) (*dnsserver.View, error) {
	if prev != nil && prev.Generation == l.Generation {
		view, err := prev.View.With(l.Snapshot, l.Alone)
		if err == nil && !slices.Equal(prev.Texts, l.Texts) {
			view = view.WithTexts(l.Texts)
		}
		return view, err
	}
	var before *dnsserver.View
	if prev != nil {
		before = prev.View
	}
	c := l.content(l.Snapshot)
	c.Texts = l.Texts
	c.Stale, c.Lifetimes = l.Alone, map[routing.EndpointID]dnsserver.Lifetime{}
	for id, name := range l.Index.Flattened {
		if lasts := lifetimes[name]; lasts != nil {
			c.Lifetimes[id] = lasts
		}
	}
	c.LocationLifetimes = l.locationLifetimes(lifetimes)
	return dnsserver.Build(c, before)
}

// Lend returns the generation in service; nil if there is none.
func (l *Live) Lend() *Generation {
	if l == nil {
		return nil
	}
	return l.Generation
}

// NewlyRuled lists the targets whose verdicts may have changed with a publish.
func (l *Live) NewlyRuled() []healthprobe.TargetID {
	ids := l.news.targets
	if l.news.plan {
		ids = slices.Collect(maps.Keys(l.Verdicts))
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// Concerned lists the changed profiles that depend on a target, and their
// largest TTL.
func (l *Live) Concerned(id healthprobe.TargetID, changed []routing.ProfileID) (ttl uint32, names []string) {
	m := l.Index.Monitor[id]
	if m == nil {
		return 0, nil
	}
	for _, p := range changed {
		profile := &l.Snapshot.Plan().Profiles[p]
		if l.dependsOn(p, m, 0) {
			names = append(names, string(profile.Name))
			ttl = max(ttl, profile.TTL)
		}
	}
	return ttl, names
}

// dependsOn reports whether the verdict on a target can affect a profile.
func (l *Live) dependsOn(p routing.ProfileID, m *configs.Monitor, depth int) bool {
	if own, _ := l.Structure.Endpoint(m.Position); m.Gateway == "" && own == p {
		return true
	}
	return slices.ContainsFunc(l.Snapshot.Plan().Profiles[p].Endpoints, func(e routing.Endpoint) bool {
		switch t := &e.Target; t.Kind {
		case routing.TargetLocation:
			return m.Gateway != "" && m.Location == t.Location
		case routing.TargetGateway:
			return m.Gateway != "" && m.Gateway == t.Node
		case routing.TargetProfile:
			child, _ := l.Structure.ProfileID(t.Profile)
			return depth < routing.MaxDepth && l.dependsOn(child, m, depth+1)
		case routing.TargetName, routing.TargetAddress:
		}
		return false
	})
}

// Wanting is what would be in service with other orders, and with leaving nodes
// counted as present. Nothing of it is published.
func (l *Live) Wanting(in intent.Input) *Live {
	outcome := intent.Fold(in)
	return &Live{Folding: l.Fold(&outcome, l.Verdicts, l.Addresses, nil, l.Folded), Outcome: &outcome}
}

// Supposing is the snapshot that would be in service with other orders and with
// the plan of g, which may be the present one. Nothing of it is published.
func (l *Live) Supposing(g *Generation, in intent.Input) *routing.Snapshot {
	outcome := intent.Fold(in)
	return g.Fold(&outcome, l.Verdicts, l.Addresses, l.leaving, l.Folded).Snapshot()
}
