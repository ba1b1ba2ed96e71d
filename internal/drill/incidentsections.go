package drill

import (
	"fmt"
	"slices"
	"strings"

	"meridian/routing"
)

const (
	countedMethod   = "requests that got a 5xx status or no complete response, or that their client abandoned, counted once by the gateway that received them"
	estimatedMethod = "the shortfall of requests at all gateways against their usual rate, while clients could be sent to a gateway that was down; " +
		"assumes that clients kept sending at that rate"
	unconfirmedMethod = "not in the total, because a server whose counts are missing may have served them, or they are too few to show in the traffic"
)

// Render returns the report as markdown, html or json.
func (r *IncidentReport) Render(format string) (contentType string, body []byte, err error) {
	return render(r, format)
}

func (r *IncidentReport) document() document {
	d := document{Title: "Incident report", Verdict: Verdict(count(len(r.Incidents), "incident")), Lead: r.lead()}
	if r.EarlierUntil != 0 {
		d.Verdict = "at least " + d.Verdict
	}
	d.Sections = append(d.Sections, r.Failures.section(), r.profilesSection())
	for i := range r.Incidents {
		for _, s := range r.Incidents[i].sections(len(r.Incidents) > 1) {
			if len(r.Incidents) > 1 && s.Title != "" {
				s.Title = fmt.Sprintf("Incident %d: %s", i+1, s.Title)
			}
			d.Sections = append(d.Sections, s)
		}
	}
	start := r.From
	if len(r.Incidents) > 0 {
		start = r.Incidents[0].From
	}
	resolution := fmt.Sprintf("The counts have a resolution of %s, and those of single profiles of %s. An interval that is partly in the period is counted in proportion.",
		duration(r.Resolution), duration(r.ProfileResolution))
	d.Sections = append(d.Sections, eventsSection("Operator actions", r.Actions, start), eventsSection("Events", r.Events, start),
		section{Title: "Limitations", Text: append(slices.Clone(r.Notes), resolution)})
	d.Sections = slices.DeleteFunc(d.Sections, func(s section) bool { return s.Title == "" || s.Table != nil && len(s.Table.Rows) == 0 })
	return d
}

func (r *IncidentReport) lead() []string {
	scope := fmt.Sprintf("From %s to %s", r.From, r.To)
	if r.Profile != "" {
		scope += ", for profile " + r.Profile
	}
	if r.Location != "" {
		scope += ", in " + r.Location.Label()
	}
	out := []string{scope + ".", r.Failures.sentence()}
	if r.EarlierUntil != 0 {
		out = append(out, "Only the newest incidents, and those that have not ended, are described. "+
			"To see earlier ones, run: "+r.earlierCommand())
	} else if len(r.Incidents) == 0 {
		out = slices.Insert(out, 1, "No incident was found: the history shows no new fault and no burst of failed requests.")
	}
	for i := range r.Incidents {
		out = append(out, fmt.Sprintf("Incident %d %s", i+1, r.Incidents[i].sentence()))
	}
	for _, v := range r.OwnViews {
		out = append(out, fmt.Sprintf("While it was cut off from other locations, %s saw %s, from %s. "+
			"That is only its own view, and is not counted as an incident.", strings.Join(v.Nodes, " and "), count(v.Faults, "fault"), v.From))
	}
	if len(r.Notes) > 0 {
		out = append(out, "The figures may be incomplete; see Limitations.")
	}
	return out
}

// earlierCommand returns the command that reports on the incidents that were left out.
func (r *IncidentReport) earlierCommand() string {
	command := fmt.Sprintf("meridian report --since %s --until %s", r.From, r.EarlierUntil)
	if r.Profile != "" {
		command += " --profile " + r.Profile
	}
	if r.Location != "" {
		command += " --location " + string(r.Location)
	}
	return command
}

func labels(locations []routing.LocationName) string {
	var out []string
	for _, name := range locations {
		out = append(out, name.Label())
	}
	return strings.Join(out, ", ")
}

func (f FailedRequests) sentence() string {
	if f == (FailedRequests{}) {
		return "No gateway counted a request, so it is not known whether any failed. Meridian does not see the requests of DNS-only services."
	}
	out := fmt.Sprintf("Gateways counted %s out of %d.", count(f.Counted, "failed request"), f.Requests)
	if f.Estimated > 0 {
		out = fmt.Sprintf("About %s failed. %s An estimated %d more never reached a gateway.", count(f.Failed, "request"), out, f.Estimated)
	}
	if f.Unconfirmed > 0 {
		out += fmt.Sprintf(" An estimated %d more may have failed, which the available counts cannot confirm.", f.Unconfirmed)
	}
	return out
}

func (in *Incident) sentence() string {
	out := "began at " + in.From.String()
	if len(in.Locations) > 0 {
		out += " in " + labels(in.Locations)
	}
	if len(in.Faults) > 0 {
		main := max(0, slices.IndexFunc(in.Faults, func(f Fault) bool { return f.Down && f.At < in.Detected.At+incidentDistance }))
		out += ": " + in.causeText() + strings.TrimSuffix(in.Faults[main].Text, ".")
		if more := len(in.Faults) + in.MoreFaults - 1; more > 0 {
			out += " (and " + count(more, "more fault") + ")"
		}
	} else if !in.Detected.Known {
		out += ": requests failed, but " + in.Detected.How
	}
	for _, m := range in.moments()[1:] {
		if m.at.Known {
			out += fmt.Sprintf(". %s after %s", m.name, duration(m.at.After))
		}
	}
	if len(in.MovedTo) > 0 {
		out += ". Clients were sent to " + labels(in.MovedTo)
	}
	if in.NoAlternative {
		out += ". Some clients could not move while a service had no healthy alternative"
	}
	return out + "."
}

// causeText introduces the first fault with the location that was lost, or with what several have in common.
func (in *Incident) causeText() (text string) {
	switch kind, name, _ := strings.Cut(in.Cause, "/"); {
	case kind == "location":
		text = "the whole location was down"
	case len(in.Faults) < 2:
		return ""
	case kind == "address":
		text = "the address " + name + " was down"
	case in.Services > maxSeparate:
		text = "several services were down"
	default:
		return ""
	}
	if in.Services > 0 {
		text += ", which failed the checks of " + count(in.Services, "service")
	}
	return text + ". The first fault was that "
}

func (in *Incident) moments() []namedMoment {
	moved := "Clients had moved"
	if in.ClientsMoved.Estimated {
		moved = "Clients of services with health checks should have moved"
	}
	return []namedMoment{
		{"Began", in.Began},
		{"Detected", in.Detected},
		{"DNS changed", in.FirstChanged},
		{moved, in.ClientsMoved},
		{"Last failures", in.LastFailure},
		{"Recovered", in.Recovered},
	}
}

func (in *Incident) sections(withImpact bool) []section {
	marks := plotMarks([]namedMoment{{"detected", in.Detected}, {"recovered", in.Recovered}})
	out := []section{in.faultsSection(), timesSection("Timeline of the incident", in.moments())}
	if withImpact {
		out = append(out, in.Failures.section(), in.profilesSection())
	}
	out = append(out, sharesSection(in.Shares, len(in.Arrivals.Locations) == 0), answersSection(in.Answers, marks))
	if len(in.Arrivals.Locations) > 0 {
		out = append(out, arrivalsSection(in.Arrivals, marks), latencySection(in.Latency))
	}
	if failed := in.Failed; len(failed.Locations) > 0 {
		failed.Totals = slices.Clone(failed.Totals)
		for i, n := range in.Arrivals.Totals {
			failed.Totals[i] = max(failed.Totals[i], n)
		}
		out = append(out, curvesSection("Counted failures over time", "share of all requests", failed, marks))
	}
	return out
}

func (in *Incident) faultsSection() section {
	s := section{Title: "Faults", Table: &table{Caption: "Detected faults", Head: []string{"At (UTC)", "Lasted", "Reported by", "Fault"}}}
	for _, f := range in.Faults {
		lasted := "not ended"
		if f.Ended != 0 {
			lasted = duration(f.Ended.Since(f.At))
		}
		s.Table.add(f.At.String(), lasted, strings.Join(f.Nodes, ", "), f.Text)
	}
	if in.MoreFaults > 0 {
		s.Text = []string{fmt.Sprintf("The first %d of %d faults are shown.", len(in.Faults), len(in.Faults)+in.MoreFaults)}
	}
	if in.Service != "" && in.FirstChanged.Known {
		s.Text = append(s.Text, fmt.Sprintf("To see what a client was told, run: meridian resolve %s --client ADDRESS --at %s",
			in.Service, in.FirstChanged.At+oneSecond))
	}
	return s
}

func (f FailedRequests) section() section {
	if f.Failed+f.Unconfirmed == 0 {
		return section{}
	}
	t := &table{Caption: "Failed requests", Head: []string{"Requests", "Number", "Method"}}
	t.add("Failed at a gateway (counted)", fmt.Sprint(f.Counted), countedMethod)
	t.add("Of those, abandoned", fmt.Sprint(f.Abandoned), "the client left before the end of the response")
	t.add("Never reached a gateway (estimated)", fmt.Sprint(f.Estimated), estimatedMethod)
	t.add("Total", fmt.Sprint(f.Failed), Part{f.Failed, f.Requests + f.Estimated}.percent()+" of all requests")
	if f.Unconfirmed > 0 {
		t.add("Unconfirmed (estimated)", fmt.Sprint(f.Unconfirmed), unconfirmedMethod)
	}
	return section{Title: "Errors that clients saw", Table: t}
}

func (i *Impact) profilesSection() section {
	s := section{Title: "Profiles", Table: &table{
		Caption: "Failed requests by profile", Head: []string{"Profile", "DNS answers", "Requests", "Failed (counted)", "Never reached a gateway (estimated)"},
	}}
	for _, p := range i.Profiles[:min(len(i.Profiles), keptProfiles)] {
		if p.FailedRequests == (FailedRequests{}) {
			s.Table.add(p.Profile, fmt.Sprint(p.Answers), "none at a gateway", "unknown", none)
		} else {
			s.Table.add(p.Profile, fmt.Sprint(p.Answers), fmt.Sprint(p.Requests), fmt.Sprint(p.Counted), fmt.Sprint(p.Estimated))
		}
	}
	if i.Failures == (FailedRequests{}) {
		s.Table.Caption = "DNS answers by profile"
		s.Table.dropColumns(2, 5)
	}
	if len(i.Profiles) > keptProfiles {
		s.Text = []string{fmt.Sprintf("The worst %d of %d profiles are shown. The JSON format has all.", keptProfiles, len(i.Profiles))}
	}
	return s
}
