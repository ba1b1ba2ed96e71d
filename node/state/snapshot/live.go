package snapshot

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
	Number    uint64 // increases with each publish
	At        time.Time
	Overrides []intent.Held // all stored overrides
	Outcome   *intent.Outcome
	Snapshot  *routing.Snapshot
	View      *dnsserver.View
	Texts     []dnsserver.Text // temporary TXT records
	Changes   Changes          // changes since the previous publish
	Isolated  bool             // this node has had no contact with most locations for a while
	Rejected  string           // why a newer service document was rejected; empty if none was
	Durable   bool             // the plan has been saved to this node's disk

	ZoneKeys map[dnswire.Name]*dnsserver.ZoneKeys // the DNSSEC keys that View signs with

	assessed assessments
}

// ViewAfter builds the DNS view that replaces that of prev, which may be nil. Its
// answers are marked as stale if this node is isolated. lifetimes limits the TTLs of
// flattened names.
func (l *Live) ViewAfter(prev *Live, lifetimes map[dnswire.Name]*Lifetime) (*dnsserver.View, error) {
	if prev != nil && prev.Generation == l.Generation {
		view, err := prev.View.With(l.Snapshot, l.Isolated)
		if err == nil && !slices.Equal(prev.Texts, l.Texts) {
			view = view.WithTexts(l.Texts)
		}
		if err == nil && !maps.Equal(prev.ZoneKeys, l.ZoneKeys) {
			view = view.WithZoneKeys(l.ZoneKeys)
		}
		return view, err
	}
	var before *dnsserver.View
	if prev != nil {
		before = prev.View
	}
	c := l.content(l.Snapshot)
	c.Texts, c.ZoneKeys, c.Prepared = l.Texts, l.ZoneKeys, l.prepared
	c.Stale, c.Lifetimes = l.Isolated, map[routing.EndpointID]dnsserver.Lifetime{}
	for id, name := range l.Index.Flattened {
		if lasts := lifetimes[name]; lasts != nil {
			c.Lifetimes[id] = lasts
		}
	}
	c.LocationLifetimes = l.locationLifetimes(lifetimes)
	return dnsserver.Build(c, before)
}

// GenerationOrNil returns l.Generation, or nil if l is nil.
func (l *Live) GenerationOrNil() *Generation {
	if l == nil {
		return nil
	}
	return l.Generation
}

// ChangedTargets lists the targets whose health status may have changed in this publish.
func (l *Live) ChangedTargets() []healthprobe.TargetID {
	ids := l.Changes.Targets
	if l.Changes.Plan {
		ids = slices.Collect(maps.Keys(l.Statuses))
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// DependentProfiles returns the names and the largest TTL of the changed profiles that depend
// on a target. changed must be sorted.
func (l *Live) DependentProfiles(id healthprobe.TargetID, changed []routing.ProfileID) (ttl uint32, names []string) {
	m := l.Index.Monitor[id]
	if m == nil {
		return 0, nil
	}
	for _, p := range l.dependentsAmong(changed, m) {
		profile := &l.Snapshot.Plan().Profiles[p]
		names, ttl = append(names, string(profile.Name)), max(ttl, profile.TTL)
	}
	return ttl, names
}

// dependentsAmong returns the profiles in a sorted list that the health of a target can affect. The targets of
// thousands of endpoints can change together, so it starts from an endpoint instead of testing every profile.
func (l *Live) dependentsAmong(profiles []routing.ProfileID, m *configs.Monitor) []routing.ProfileID {
	if m.Gateway != "" {
		return slices.DeleteFunc(slices.Clone(profiles), func(p routing.ProfileID) bool { return !l.usesGateway(p, m, 0) })
	}
	own, _ := l.Structure.Endpoint(m.Position)
	found := routing.WalkProfiles(own, func(p routing.ProfileID) []routing.ProfileID { return l.Index.allParents[p] }, nil)
	slices.Sort(found)
	return slices.DeleteFunc(found, func(p routing.ProfileID) bool {
		_, listed := slices.BinarySearch(profiles, p)
		return !listed
	})
}

// usesGateway reports whether a profile can return the gateway that m checks.
func (l *Live) usesGateway(p routing.ProfileID, m *configs.Monitor, depth int) bool {
	return slices.ContainsFunc(l.Snapshot.Plan().Profiles[p].Endpoints, func(e routing.Endpoint) bool {
		switch t := &e.Target; t.Kind {
		case routing.TargetLocation:
			return m.Location == t.Location
		case routing.TargetGateway:
			return m.Gateway == t.Node
		case routing.TargetProfile:
			child, _ := l.Structure.ProfileID(t.Profile)
			return depth < routing.MaxDepth && l.usesGateway(child, m, depth+1)
		case routing.TargetName, routing.TargetAddress:
		}
		return false
	})
}

// WithOverrides is like WithPlan, for the active plan.
func (l *Live) WithOverrides(in intent.Input) *Live { return l.WithPlan(l.Generation, in) }

// WithPlan returns the state that would result from a plan and overrides, treating
// leaving nodes as present. It publishes nothing, and sets only Folding and Outcome.
func (l *Live) WithPlan(g *Generation, in intent.Input) *Live {
	outcome := intent.Fold(in)
	return &Live{Folding: l.refold(g, &outcome, nil), Outcome: &outcome}
}

// SnapshotWith returns the snapshot that would result from the plan g, which may be the
// active one, and different overrides. It publishes nothing.
func (l *Live) SnapshotWith(g *Generation, in intent.Input) *routing.Snapshot {
	outcome := intent.Fold(in)
	return l.refold(g, &outcome, l.leaving).Snapshot()
}

// refold combines the observations in l with another plan or other overrides.
func (l *Live) refold(g *Generation, o *intent.Outcome, leaving map[string]bool) *Folding {
	f := g.Fold(o, l.Statuses, l.Addresses, leaving, l.Folded)
	f.Crashed, f.Warming = l.Crashed, l.Warming
	f.Active, f.Applications = f.forecastActive(l.Active), l.Applications
	f.Steer(l.Shares)
	return f
}

// Recompiled reports whether the compiled plan or the geo databases differ between
// prev, which may be nil, and l. A new learned table does not count.
func (l *Live) Recompiled(prev *Live) bool {
	return prev == nil || prev.Structure.Plan() != l.Structure.Plan() || !sameDatabases(prev.databases, l.databases)
}

// Source provides the latest Live.
type Source interface {
	Load() *Live             // returns nil before the first plan
	Serving() (*Live, error) // returns an error before the first plan
}

// Republisher is a Source for components whose own state is part of a Live.
type Republisher interface {
	Source
	Republish()
	Flush()
}
