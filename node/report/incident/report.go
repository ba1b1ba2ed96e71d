package incident

import (
	"context"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/routing"
)

const (
	maxEvents   = 10_000
	reportSteps = 2400
	startTime   = time.Minute
)

// IncidentReport describes the incidents of a period in a format: json, markdown or html.
func (r *Reader) IncidentReport(ctx context.Context, in api.TrafficQuery, format string) (api.DrillReport, error) {
	return run(ctx, r, in, func(q *query) (out api.DrillReport, err error) {
		wide := q.period.WithContext()
		events, err := r.opts.Events(ctx, api.EventQuery{Since: wide.From.Time(), Until: wide.To.Time(), Profile: in.Profile, Limit: maxEvents})
		if err != nil {
			return out, err
		}
		if events.More && len(events.Events) > 0 {
			q.note("Faults before %s are missing, because the period has too many events. Choose a shorter period or a profile.", drill.StampOf(events.Events[0].At))
		}
		h := &drill.History{
			Period: q.period, Profile: in.Profile, Location: routing.LocationName(in.Location),
			Read: func(p drill.Period, profile string) *drill.Recording { return q.recording(ctx, p, profile) },
		}
		addEvents(h, events.Events, in.Visible)
		describeServices(h, events.Events)
		report := drill.NewIncidentReport(h)
		report.Notes = slices.Concat(q.notes, report.Notes)
		for _, note := range events.Notes {
			report.Notes = append(report.Notes, "Events: "+note+".")
		}
		out.ContentType, out.Body, err = report.Render(format)
		return out, err
	})
}

func (q *query) recording(ctx context.Context, p drill.Period, profile string) *drill.Recording {
	s := selection{Period: p.WithContext(), tallied: p, profile: profile}
	s.To = max(p.To, min(s.To, drill.StampOf(time.Now())))
	nodes := q.read(ctx, &s, reportSteps)
	out := &drill.Recording{Period: s.Period, Step: s.step, Coverage: map[string]drill.Coverage{}}
	for _, n := range nodes {
		n.Gateway = n.header.Gateway
		out.Nodes, out.Coverage[n.node] = append(out.Nodes, n.nodeLog()), n.Coverage
		out.TTL = max(out.TTL, time.Duration(n.header.TTL)*time.Second)
	}
	return out
}

// addEvents converts the timeline, and pairs the events that begin and end faults.
func addEvents(h *drill.History, events []api.Event, visible func(*api.Event) bool) {
	type ending struct{ kind, subject string }
	open := map[ending][]int{} // indexes of h.Faults
	for _, e := range events {
		f := faultOf(&e)
		f.Hidden = visible != nil && !visible(&e)
		kind := catalogue.EventOf(e.Kind)
		begins := kind.IsFault() && !neverReached(&e)
		open[ending{e.Kind, e.Subject}] = slices.DeleteFunc(open[ending{e.Kind, e.Subject}], func(i int) bool {
			if begun := &h.Faults[i]; begun.Ended == 0 && !e.OwnView && shareLocation(begun.Locations, f.Locations) {
				begun.Ended = f.At
			}
			return h.Faults[i].Ended != 0
		})
		switch {
		case begins && e.OwnView:
			h.OwnViews = append(h.OwnViews, f)
		case begins:
			for _, end := range kind.EndedBy {
				open[ending{end, e.Subject}] = append(open[ending{end, e.Subject}], len(h.Faults))
			}
			h.Faults = append(h.Faults, f)
		}
		if !f.Hidden && !e.OwnView && (h.Location == "" || shareLocation(f.Locations, []routing.LocationName{h.Location})) {
			h.Events = append(h.Events, eventOf(&e, &f))
		}
	}
	h.Faults = slices.DeleteFunc(h.Faults, isSlowStart)
}

// neverReached reports whether an event is about a backend that may be private to another region.
func neverReached(e *api.Event) bool {
	return e.Kind != catalogue.TargetDown && strings.Contains(e.Text, api.FirstHealthCheck)
}

// isSlowStart reports whether a fault only shows that a target was not ready for its first health checks.
// If requests failed meanwhile, they still form an incident.
func isSlowStart(f drill.Fault) bool {
	return strings.Contains(f.Text, api.FirstHealthCheck) && f.Ended != 0 && f.Ended.Since(f.At) < startTime
}

// describeServices limits the services of each fault to the report's profile, and marks the faults that
// left a service without a healthy endpoint.
func describeServices(h *drill.History, events []api.Event) {
	lastResort := map[string][]drill.Stamp{}
	for _, e := range events {
		// The event of a nested profile also lists its parents, which may have an alternative.
		if e.Kind == catalogue.ProfileBestEffort && !e.OwnView && len(e.Profiles) == 1 {
			lastResort[e.Profiles[0]] = append(lastResort[e.Profiles[0]], drill.StampOf(e.At))
		}
	}
	excluded := func(name string) bool { return h.Profile != "" && name != h.Profile }
	for i := range h.Faults {
		f := &h.Faults[i]
		f.Services = slices.DeleteFunc(slices.Clone(f.Services), excluded)
		during := func(at drill.Stamp) bool { return at >= f.At && (f.Ended == 0 || at < f.Ended) }
		f.NoAlternative = slices.ContainsFunc(slices.Concat(f.Profiles, f.Services), func(name string) bool {
			return slices.ContainsFunc(lastResort[name], during)
		})
	}
}

func eventOf(e *api.Event, f *drill.Fault) drill.Event {
	m := drill.Mark{At: f.At, Kind: drill.Kind(e.Kind), By: e.By, Text: f.Text}
	if len(f.Locations) == 1 {
		m.Location = f.Locations[0]
	}
	return drill.Event{Node: strings.Join(e.Nodes, ", "), Mark: m}
}

// shareLocation takes an empty list to mean all locations.
func shareLocation(a, b []routing.LocationName) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(name routing.LocationName) bool { return slices.Contains(b, name) })
}

func faultOf(e *api.Event) drill.Fault {
	down := e.Kind == catalogue.TargetDown
	f := drill.Fault{
		At: drill.StampOf(e.At), Subject: e.Subject, Text: e.Text, Nodes: e.Nodes,
		Down: down && len(e.Profiles) == 0, ChangesDNS: catalogue.EventOf(e.Kind).MovesClients,
		Cause: e.Cause, Address: e.Address, Profiles: e.Profiles, Services: e.Services,
	}
	if e.Began != nil {
		f.Began = drill.StampOf(*e.Began)
	}
	if !strings.Contains(f.Text, e.Reason) {
		f.Text += ": " + e.Reason
	}
	for _, id := range e.Locations {
		f.Locations = append(f.Locations, routing.LocationName(id))
	}
	return f
}
