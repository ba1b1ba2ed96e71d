package views

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"weak"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/observe/latency"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// learnedTable is the part of latency.Service that the admin API uses.
type learnedTable interface {
	Table() *rtt.Table
	State() latency.State
	Conditions() (rtt.Conditions, bool)
	Post(ctx context.Context, samples *rtt.Batch) error
	Reset(ctx context.Context) error
}

// Latency serves the admin API's calls about the learned table.
type Latency struct {
	node    string
	serving func() (*snapshot.Live, error)
	learned learnedTable

	mu      sync.Mutex // held during every pass over the table, so that they use at most one core
	key     summaryKey
	summary rtt.Summary
}

// summaryKey identifies the inputs of a summary without keeping them in memory.
type summaryKey struct {
	table      weak.Pointer[rtt.Table]
	generation weak.Pointer[snapshot.Generation]
}

// NewLatency returns the view of a learned table at the named node.
func NewLatency(node string, serving func() (*snapshot.Live, error), learned learnedTable) *Latency {
	return &Latency{node: node, serving: serving, learned: learned}
}

// Latency summarizes the learned table.
func (v *Latency) Latency(context.Context) (api.Latency, error) {
	live, conditions, err := v.inputs()
	if err != nil {
		return api.Latency{}, err
	}
	s := v.summarize(live, conditions)
	out := api.Latency{
		Mode: string(live.Service.Learning.Mode), Networks: s.Networks, Samples: s.Samples, MinSamples: rtt.ComparableSamples,
		SavedMs: roundMs(s.SavedMs), PossibleMs: roundMs(s.PossibleMs),
		MovedShare: s.MovedShare, MovableShare: s.MovableShare, UncomparedShare: s.UncomparedShare, FixedShare: s.FixedShare,
		Countries: latencyCountries(s.Countries, conditions), CountrySavings: latencySavings(s.CountrySavings), NetworkSavings: latencySavings(s.NetworkSavings),
	}
	state := v.learned.State()
	out.Version, out.Updated, out.Learner, out.Paused = state.Version, api.Instant(state.Published), state.Learner, state.Paused
	for _, n := range state.Nodes {
		out.Nodes = append(out.Nodes, api.LatencyNode{Name: n.Name, Version: n.Version, Current: n.Current, Reachable: n.Reachable})
	}
	for id, l := range s.Locations {
		c := conditions.Locations[id]
		if !c.Candidate && !c.Measurable && l.Samples == 0 {
			continue
		}
		location := api.LatencyLocation{ID: string(l.Location), Networks: l.Networks, Samples: l.Samples, Share: l.Share, Measuring: c.Measurable}
		if l.Share > 0 {
			location.Ms = new(roundMs(l.Ms))
		}
		out.Locations = append(out.Locations, location)
	}
	out.Text, out.Notes = summaryText(&out), summaryNotes(&out, conditions)
	return out, nil
}

// inputs returns the active plan and the estimator's conditions for it.
func (v *Latency) inputs() (*snapshot.Live, rtt.Conditions, error) {
	live, err := v.serving()
	if err != nil {
		return nil, rtt.Conditions{}, err
	}
	conditions, ok := v.learned.Conditions()
	if !ok {
		return nil, conditions, api.Errorf(api.Unavailable, "this node has no active plan yet")
	}
	return live, conditions, nil
}

// summarize reuses the last summary until the table or the plan changes, because
// dashboards poll it.
func (v *Latency) summarize(live *snapshot.Live, c rtt.Conditions) rtt.Summary {
	v.mu.Lock()
	defer v.mu.Unlock()
	table := v.learned.Table()
	key := summaryKey{weak.Make(table), weak.Make(live.Generation)}
	sameLocations := slices.EqualFunc(v.summary.Locations, c.Locations, func(a rtt.GroupSummary, b rtt.Location) bool { return a.Location == b.Name })
	if key != v.key || !sameLocations { // the plan may have changed between the two calls in inputs
		v.key, v.summary = key, rtt.Summarize(table, c)
	}
	return v.summary
}

func roundMs(ms float64) float64 { return math.Round(ms*100) / 100 }

// latencyCountries lists the measured countries, followed by estimates for the others.
func latencyCountries(measured []rtt.GroupSummary, c rtt.Conditions) (out []api.LatencyCountry) {
	remaining := geo.Users()
	for _, g := range measured {
		delete(remaining, g.Country)
		out = append(out, api.LatencyCountry{
			Code: string(g.Country), Source: "measured", Ms: roundMs(g.Ms), Location: string(g.Location), Networks: g.Networks, Samples: g.Samples, Share: g.Share,
		})
	}
	for _, code := range slices.Sorted(maps.Keys(remaining)) {
		prior := c.Prior(rtt.Scope{Area: rtt.Area{Code: code}})
		if i := slices.IndexFunc(prior.Rank, func(id routing.LocationID) bool { return c.Locations[id].Candidate }); i >= 0 {
			id := prior.Rank[i]
			out = append(out, api.LatencyCountry{Code: string(code), Source: "estimated", Ms: math.Round(prior.Ms[id]), Location: string(c.Locations[id].Name)})
		}
	}
	for i := range out {
		if at, located := geo.Country(routing.GeoCode(out[i].Code)); located {
			out[i].Latitude, out[i].Longitude = &at.Latitude, &at.Longitude
		}
	}
	return out
}

func latencySavings(savings []rtt.Saving) (out []api.LatencySaving) {
	for _, s := range savings {
		out = append(out, api.LatencySaving{
			Client: s.Client.Client(), Country: string(s.Country), From: string(s.From), To: string(s.To),
			FromMs: roundMs(s.FromMs), ToMs: roundMs(s.ToMs), Share: s.Share, Applied: s.Applied,
		})
	}
	return out
}

// summaryText states the result of a summary.
func summaryText(l *api.Latency) string {
	switch mode := configs.LearnMode(l.Mode); {
	case mode == configs.LearnOff:
		return "Learning is off. To measure clients, set geo.learn to observe or apply in the service document."
	case l.Networks == 0:
		return "Nothing has been measured yet."
	case l.MovedShare > 0 && l.SavedMs < 0:
		return fmt.Sprintf("Learned routing has moved %s of the traffic, and currently increases the average round-trip time by %.1f ms.", trafficShare(l.MovedShare), -l.SavedMs)
	case l.MovedShare > 0:
		return fmt.Sprintf("Learned routing saves %.1f ms on average by moving %s of the traffic.", l.SavedMs, trafficShare(l.MovedShare))
	case l.MovableShare == 0:
		return "No measured network is known to have a clearly faster location."
	case mode == configs.LearnApply:
		return "Learned routing has not moved any traffic yet."
	}
	return fmt.Sprintf("Setting geo.learn to apply would save %.1f ms on average by moving %s of the traffic.", l.PossibleMs, trafficShare(l.MovableShare))
}

// summaryNotes explains what a summary leaves out, and how to learn more.
func summaryNotes(l *api.Latency, c rtt.Conditions) (notes []string) {
	if configs.LearnMode(l.Mode) == configs.LearnOff {
		return nil
	}
	var candidates, unmeasured []string
	for _, location := range c.Locations {
		if !location.Candidate {
			continue
		}
		candidates = append(candidates, string(location.Name))
		if !location.Measurable {
			unmeasured = append(unmeasured, string(location.Name))
		}
	}
	note := func(applies bool, format string, args ...any) {
		if applies {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	uncompared := l.UncomparedShare > 0 && len(candidates) > 1
	note(c.Apply && l.Paused, "No client moves while failover is frozen or a drill is running.")
	note(c.Apply && l.MovableShare > 0, "Another %.1f ms could be saved by %s of the traffic, which has not moved yet.", l.PossibleMs, trafficShare(l.MovableShare))
	note(uncompared, "For %s of the traffic, the saving is unknown because a location has too few samples or the clients have no known position.", trafficShare(l.UncomparedShare))
	note(uncompared && !c.Apply, "The observe mode does not explore. To measure other locations, enable geo.beacon, post samples, or set geo.learn to apply.")
	note(l.FixedShare > 0, "geo.latency or geo.overrides covers %s of the traffic, which learning never moves.", trafficShare(l.FixedShare))
	note(len(candidates) < 2, "No Performance profile has a choice of locations, so the measurements cannot change any answer.")
	note(len(unmeasured) > 0, "No gateway measures clients in %s. You can add your own samples (meridian latency import).", configs.Listed(unmeasured))
	note(l.Networks == 0 && len(unmeasured) < len(candidates), "Results appear shortly after clients connect to a gateway.")
	return notes
}

func trafficShare(share float64) string {
	if share < 0.01 {
		return "less than 1%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

// LatencyEntries lists the entries that cover some clients, and those within them.
func (v *Latency) LatencyEntries(_ context.Context, client string, limit int) (api.LatencyEntries, error) {
	filter, err := geo.ParseClient(cmp.Or(client, string(routing.World)))
	if err != nil {
		return api.LatencyEntries{}, api.Errorf(api.Invalid, "%v", err)
	}
	live, conditions, err := v.inputs()
	if err != nil {
		return api.LatencyEntries{}, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	table := v.learned.Table()
	entries := matchingEntries(table, conditions, filter)
	out := api.LatencyEntries{Mode: string(live.Service.Learning.Mode), Client: filter.Client(), Total: len(entries)}
	for _, e := range entries[:min(len(entries), limit)] {
		out.Entries = append(out.Entries, latencyEntry(table, conditions, e))
	}
	return out, nil
}

// matchingEntries returns the entries that cover a network or code, the most specific
// first, followed by those within it, the busiest first.
func matchingEntries(t *rtt.Table, c rtt.Conditions, filter rtt.Scope) []rtt.Entry {
	area := filter.Area
	within := func(s rtt.Scope) bool {
		return s.Network.Bits() >= filter.Network.Bits() && filter.Network.Contains(s.Network.Addr())
	}
	if filter.Network.IsValid() {
		area = c.Prior(filter).Area
	} else {
		codes := map[routing.GeoCode]bool{}
		for pending := []routing.GeoCode{area.Code}; len(pending) > 0; pending = append(pending[1:], routing.GeoChildren(pending[0])...) {
			codes[pending[0]] = true
		}
		within = func(s rtt.Scope) bool { return area.Code == routing.World || codes[c.Prior(s).Area.Code] }
	}
	entries := t.Lookup(filter.Network, area)
	covering := len(entries)
	for e := range t.All() {
		if within(e.Scope) && !slices.ContainsFunc(entries[:covering], func(other rtt.Entry) bool { return other.Scope == e.Scope }) {
			entries = append(entries, e)
		}
	}
	slices.SortStableFunc(entries[covering:], func(a, b rtt.Entry) int { return cmp.Compare(b.Traffic, a.Traffic) })
	return entries
}

func latencyEntry(t *rtt.Table, c rtt.Conditions, e rtt.Entry) api.LatencyEntry {
	kinds := map[rtt.Kind]string{rtt.KindNetwork: "network", rtt.KindResolver: "resolver", rtt.KindBlock: "block", rtt.KindArea: "area"}
	prior := c.Prior(e.Scope)
	byDefault, routed := c.FirstChoices(t, e.Scope, prior)
	out := api.LatencyEntry{
		Client: e.Scope.Client(), Kind: kinds[e.Kind], Code: string(prior.Area.Code), Cell: int(e.Scope.Area.Cell),
		Default: string(byDefault), Routed: string(routed), Fixed: prior.Fixed, Traffic: math.Round(e.Traffic*10) / 10,
	}
	if c.Apply && !prior.Fixed {
		out.Explore = string(e.Explore)
	}
	for _, m := range e.Times {
		out.Times = append(out.Times, api.LatencyTime{Location: string(m.Location), Ms: roundMs(m.Ms), Samples: m.Samples, Networks: m.Networks, Updated: m.Updated.UTC()})
	}
	slices.SortStableFunc(out.Times, func(a, b api.LatencyTime) int { return cmp.Compare(a.Ms, b.Ms) })
	return out
}

// ExportLatency returns the learned table as CSV.
func (v *Latency) ExportLatency(_ context.Context, all bool) (api.LatencyExport, error) {
	live, err := v.serving()
	if err != nil {
		return api.LatencyExport{}, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	csv, omitted := geo.ExportLatency(v.learned.Table(), live.Service.Names, all)
	return api.LatencyExport{CSV: string(csv), OmittedRows: omitted}, nil
}
