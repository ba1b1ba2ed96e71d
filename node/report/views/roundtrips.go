package views

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// explainLatency returns the round-trip times from a client to the locations of the
// Performance profiles in a trace. It returns nil if there is no such profile.
func explainLatency(l *snapshot.Live, client netip.Addr, trace *routing.Trace) *api.ResolveLatency {
	locations := rankedLocations(l, client, trace)
	if len(locations) == 0 {
		return nil
	}
	times, plan := l.RoundTrips(client), l.Structure.Plan()
	out := &api.ResolveLatency{Learn: string(l.Service.Learning.Mode), Fixed: times.Fixed}
	applies := l.Service.Learning.Mode == configs.LearnApply && !times.Fixed
	for _, id := range locations {
		out.Locations = append(out.Locations, showRoundTrip(plan.Locations[id].Name, &times.To[id], applies))
	}
	for i := range trace.Steps {
		if name := trace.Steps[i].Explore; name != "" {
			out.Explore, out.ExplorationPercent = string(name), math.Round(plan.Exploration*1e8)/1e6
		}
	}
	out.Text = latencyUse(out)
	return out
}

// rankedLocations lists the locations of the Performance profiles in a trace, in
// the order of the client's ranking. Unranked locations come last.
func rankedLocations(l *snapshot.Live, client netip.Addr, trace *routing.Trace) (out []routing.LocationID) {
	for i := range trace.Steps {
		id, known := l.Structure.ProfileID(routing.ProfileName(trace.Steps[i].Name))
		if !known || trace.Steps[i].Method != routing.Performance.String() {
			continue
		}
		for _, e := range l.Structure.Plan().Profiles[id].Endpoints {
			if at, known := l.Structure.LocationID(cmp.Or(e.Location, e.Target.Location)); known && !slices.Contains(out, at) {
				out = append(out, at)
			}
		}
	}
	table := l.Structure.Clients()
	rank := slices.Concat(table.Info(table.Class(table.Find(client))).Rank, out)
	slices.SortFunc(out, func(a, b routing.LocationID) int { return cmp.Compare(slices.Index(rank, a), slices.Index(rank, b)) })
	return out
}

func showRoundTrip(location routing.LocationName, t *geo.RoundTrip, applies bool) api.ResolveRoundTrip {
	out := api.ResolveRoundTrip{Location: string(location), Ms: math.Round(t.Ms*10) / 10}
	switch {
	case t.Configured:
		out.Source, out.Text = "table", "from the geo.latency table"
	case t.Ms > 0:
		out.Source, out.Text = "distance", "estimated from distance"
	default:
		out.Source, out.Text = "unknown", "not measured, and the distance is unknown"
	}
	if t.Measured == nil {
		return out
	}
	m := &api.ResolveMeasurement{
		Ms: math.Round(t.Measured.Ms*10) / 10, Samples: t.Measured.Samples, Networks: t.Measured.Networks,
		Updated: api.Instant(t.Measured.Updated), InUse: applies,
	}
	origin := describeOrigin(m, t)
	if out.Measured = m; applies {
		out.Ms, out.Source, out.Text = m.Ms, "measured", "measured: "+origin
	} else {
		out.Text += fmt.Sprintf("; measured %.1f ms, not in use: %s", m.Ms, origin)
	}
	return out
}

// describeOrigin fills in the fields of m that say where its samples came from, and
// returns a description of that origin.
func describeOrigin(m *api.ResolveMeasurement, t *geo.RoundTrip) string {
	if t.Scope.Network.IsValid() {
		m.Network = t.Scope.Network.String()
	}
	m.Geo = string(t.Scope.Area.Code)
	samples, networks := api.Counted(m.Samples, "sample"), api.Counted(m.Networks, "network")
	switch {
	case t.Kind == rtt.KindResolver:
		m.From = "resolver"
		return fmt.Sprintf("%s from %s behind the resolvers in %s", samples, networks, m.Network)
	case t.Kind == rtt.KindBlock:
		m.From = "block"
		return fmt.Sprintf("%s from %s in the client's block %s", samples, networks, m.Network)
	case t.Kind == rtt.KindArea:
		m.From = "area"
		return fmt.Sprintf("%s from %s in the client's area (%s)", samples, networks, m.Geo)
	case m.Network == "": // samples that were posted for a geographic code
		m.From = "area"
		return fmt.Sprintf("%s for the client's area (%s)", samples, m.Geo)
	}
	m.From = "network"
	return fmt.Sprintf("%s from the client's network %s", samples, m.Network)
}

// latencyUse explains whether measured times are used to route the client.
func latencyUse(l *api.ResolveLatency) string {
	switch {
	case l.Learn == string(configs.LearnOff):
		return "Nothing is measured (geo.learn: off)."
	case l.Fixed:
		return "Measured times are not used, because geo.latency or geo.overrides covers this client."
	case l.Learn == string(configs.LearnObserve):
		return "Measured times are only observed (geo.learn: observe)."
	}
	text := "Measured times are in use (geo.learn: apply)."
	if !slices.ContainsFunc(l.Locations, func(t api.ResolveRoundTrip) bool { return t.Measured != nil }) {
		text = "No times have been measured for this client yet (geo.learn: apply)."
	}
	first := &l.Locations[0]
	if slices.ContainsFunc(l.Locations, func(t api.ResolveRoundTrip) bool { return t.Measured != nil && t.Ms < first.Ms }) {
		text += " A client moves to a faster location only if there are enough samples and the gain is clear. The move may be delayed by safety.maxShiftPerMinute."
	}
	if l.Explore != "" {
		text += fmt.Sprintf(" %g%% of the answers explore %s.", l.ExplorationPercent, l.Explore)
	}
	return text
}

// latencyText formats round-trip times for the text of a trace.
func latencyText(l *api.ResolveLatency) string {
	var b strings.Builder
	b.WriteString("Round-trip times, in the order of the client's ranking:\n")
	for i := range l.Locations {
		t, ms := &l.Locations[i], "-"
		if t.Source != "unknown" {
			ms = fmt.Sprintf("%.1f ms", t.Ms)
		}
		fmt.Fprintf(&b, "    %-20s %9s  %s\n", t.Location, ms, t.Text)
	}
	fmt.Fprintf(&b, "  %s\n", l.Text)
	return b.String()
}
