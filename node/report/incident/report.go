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
func (r *Reader) IncidentReport(ctx context.Context, in api.TrafficQuery, format string) (out api.DrillReport, err error) {
	found := make(chan *drill.IncidentReport, 1) // the query can outlive this call
	notes, err := r.examine(ctx, in, func(h *drill.History) { found <- drill.NewIncidentReport(h) })
	if err != nil {
		return out, err
	}
	report := <-found
	report.Notes = slices.Concat(notes, report.Notes)
	out.ContentType, out.Body, err = report.Render(format)
	return out, err
}

// History passes the traffic and the events of a period to read, and returns notes on their limits.
// If it returns an error, read may still be running.
func (r *Reader) History(ctx context.Context, since, until time.Time, read func(*drill.History)) ([]string, error) {
	return r.examine(ctx, api.TrafficQuery{Since: since, Until: until}, read)
}

func (r *Reader) examine(ctx context.Context, in api.TrafficQuery, read func(*drill.History)) ([]string, error) {
	return run(ctx, r, in, func(q *query) ([]string, error) {
		wide := q.period.WithContext()
		events, err := r.opts.Events(ctx, api.EventQuery{Since: wide.From.Time(), Until: wide.To.Time(), Profile: in.Profile, Limit: maxEvents})
		if err != nil {
			return nil, err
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
		read(h)
		for _, note := range events.Notes {
			q.note("Events: %s.", note)
		}
		return q.notes, nil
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
	open := openFaults{}
	for _, e := range events {
		f := faultOf(&e)
		f.Hidden = visible != nil && !visible(&e)
		kind := catalogue.EventOf(e.Kind)
		switch begins := kind.IsFault() && !neverReached(&e); {
		case begins && e.OwnView:
			h.OwnViews = append(h.OwnViews, f)
		case begins:
			open[e.Subject] = append(open[e.Subject], &openFault{len(h.Faults), kind, slices.Clone(e.Nodes)})
			h.Faults = append(h.Faults, f)
		case !e.OwnView:
			open.end(h.Faults, e.Kind, &f)
		}
		if !f.Hidden && !e.OwnView && (h.Location == "" || shareLocation(f.Locations, []routing.LocationName{h.Location})) {
			h.Events = append(h.Events, eventOf(&e, &f))
		}
	}
	h.Faults = slices.DeleteFunc(h.Faults, isSlowStart)
}

// openFaults holds the faults that have not ended, by subject.
type openFaults map[string][]*openFault

type openFault struct {
	index     int // in History.Faults
	kind      catalogue.Event
	observers []string // the nodes that saw it, and can still see it end
}

// end ends the faults that an event resolves. Each gateway judges backends for itself, so the fault of a
// backend also ends when the last gateway that saw it is removed.
func (open openFaults) end(faults []drill.Fault, kind string, event *drill.Fault) {
	endIf := func(subject string, ends func(*openFault) bool) {
		open[subject] = slices.DeleteFunc(open[subject], func(o *openFault) bool {
			if ends(o) {
				faults[o.index].Ended = event.At
			}
			return faults[o.index].Ended != 0
		})
	}
	isRemoval := kind == catalogue.RemovedFromPlan
	endIf(event.Subject, func(o *openFault) bool {
		return isRemoval || o.kind.EndsWith(kind) && shareLocation(faults[o.index].Locations, event.Locations)
	})
	node, isNode := strings.CutPrefix(event.Subject, "node/")
	if !isRemoval || !isNode {
		return
	}
	for subject := range open {
		endIf(subject, func(o *openFault) bool {
			wasLast := slices.Equal(o.observers, []string{node})
			o.observers = slices.DeleteFunc(o.observers, func(name string) bool { return name == node })
			return wasLast && strings.HasPrefix(subject, "backend/")
		})
	}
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
		Cause: e.Cause, Address: e.Address, Profiles: e.Profiles, Services: e.Services, Planned: e.Planned,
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
