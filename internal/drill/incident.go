package drill

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"meridian/internal/success"
	"meridian/routing"
)

const (
	// maxIncidents is the number of the newest incidents that a report describes. It also describes older ones
	// that have not ended, up to the same number.
	maxIncidents = 20
	// incidentDistance is the longest gap between related faults or failed requests that still belong
	// to the same incident.
	incidentDistance = 10 * oneSecond
	// maxFaultLength caps the duration of a fault when faults are grouped into incidents. Without
	// it, one long fault would merge all later incidents into one.
	maxFaultLength = 300 * oneSecond
)

// History is the input of an IncidentReport.
type History struct {
	Period
	Profile  string               // if set, limits the report to this profile
	Location routing.LocationName // if set, limits the report to this location
	// Faults lists the faults of all locations, oldest first. It also covers the time just before
	// and after the period (see Period.WithContext).
	Faults []Fault
	// OwnViews lists the faults that only nodes saw which were cut off from the others.
	OwnViews []Fault
	Events   []Event
	// Read returns the stored traffic counts of a profile during p. If profile is empty, it returns
	// the counts of all profiles.
	Read func(p Period, profile string) *Recording
}

// Fault is a problem that health checks, a circuit breaker or automatic steering have detected.
type Fault struct {
	At        Stamp                  `json:"at"`
	Ended     Stamp                  `json:"ended,omitempty"`
	Subject   string                 `json:"subject"`
	Text      string                 `json:"text"`
	Nodes     []string               `json:"nodes,omitempty"` // the nodes that detected the fault
	Locations []routing.LocationName `json:"locations,omitempty"`
	Began     Stamp                  `json:"began,omitempty"` // the estimated start of a failed check

	Cause    string   `json:"-"` // its ID in the status
	Address  string   `json:"-"`
	Profiles []string `json:"-"` // empty if it may concern any
	Services []string `json:"-"` // those that depend on a failed gateway

	// Down is true if the fault is that a gateway failed its health checks.
	Down       bool `json:"-"`
	ChangesDNS bool `json:"-"`
	// NoAlternative is true if a service was answered with unhealthy endpoints during the fault.
	NoAlternative bool `json:"-"`
	// Planned is true if planned work explains the fault. It belongs to no incident, but can explain lost requests.
	Planned bool `json:"-"`
	// Hidden is true if the user who requested the report is not allowed to see this fault.
	Hidden bool `json:"-"`
}

// IncidentReport describes what went wrong in a period.
type IncidentReport struct {
	Period
	Profile  string               `json:"profile,omitempty"`
	Location routing.LocationName `json:"location,omitempty"`
	Impact
	Incidents []Incident `json:"incidents"` // oldest first
	// EarlierUntil is set if earlier incidents were left out. A report that ends at that time has them.
	EarlierUntil Stamp     `json:"earlierUntil,omitempty"`
	OwnViews     []OwnView `json:"ownViews,omitempty"`
	Events       []Event   `json:"events,omitempty"`
	// Actions lists the operator actions, which are the events whose By field is set.
	Actions []Event  `json:"actions,omitempty"`
	Notes   []string `json:"notes,omitempty"`
}

// OwnView summarizes the faults that nodes saw while they were cut off from the others. They belong to no
// incident.
type OwnView struct {
	Period
	Nodes  []string `json:"nodes"`
	Faults int      `json:"faults"`
}

// Impact holds the failed requests of a period or an incident.
type Impact struct {
	Failures FailedRequests `json:"failures"`
	// Profiles breaks the failures down by profile, with the most failed requests first.
	Profiles []ProfileImpact `json:"profiles,omitempty"`

	Resolution        time.Duration `json:"resolution"`
	ProfileResolution time.Duration `json:"profileResolution"`
}

// FailedRequests holds the number of failed requests. Failures that gateways counted are listed
// separately from those that were estimated from a drop in traffic.
type FailedRequests struct {
	// Requests counts all requests that reached a gateway.
	Requests uint64 `json:"requests"`
	// Failed is the sum of Counted and Estimated.
	Failed  uint64 `json:"failed"`
	Counted uint64 `json:"counted"`
	// Abandoned counts the requests whose client disconnected. They are included in Counted.
	Abandoned uint64 `json:"abandoned,omitempty"`
	// Estimated is the approximate number of requests that never reached a gateway.
	Estimated uint64 `json:"estimated"`
	// Unconfirmed counts the requests that seem to be missing but may have been served. They are
	// not included in Failed.
	Unconfirmed uint64 `json:"unconfirmed,omitempty"`
}

// ProfileImpact holds the failed requests of one profile.
type ProfileImpact struct {
	Profile string `json:"profile"`
	Answers uint64 `json:"answers"`
	FailedRequests
}

// NewIncidentReport finds the incidents of a period.
func NewIncidentReport(h *History) *IncidentReport {
	r := &IncidentReport{Period: h.Period, Profile: h.Profile, Location: h.Location, Incidents: []Incident{}}
	overview := h.Read(h.Period, h.Profile)
	r.Impact = h.impact(overview, r.findIncidents(h, overview), nil)
	r.addEvents(h.Events)
	r.addOwnViews(h)
	dnsOnly := len(overview.Nodes) > 0 && len(overview.gateways().logs) == 0
	for i := range r.Incidents {
		in := &r.Incidents[i]
		if !dnsOnly && in.Failures.Estimated == 0 && slices.ContainsFunc(in.Faults, func(f Fault) bool { return f.Down }) {
			r.note("A gateway was marked as down in incident %d, but the counts show no clear shortfall. With light or uneven traffic, requests can be lost unnoticed.", i+1)
		}
	}
	if len(overview.Nodes) == 0 {
		r.note("No traffic counts are stored for this period. They have expired, or no node was recording them.")
	}
	for _, l := range overview.Nodes {
		r.Notes = append(r.Notes, overview.Coverage[l.Node].GapNotes(l.Node, h.Period)...)
	}
	return r
}

// findIncidents adds the newest incidents, and returns the estimates of the lost requests.
func (r *IncidentReport) findIncidents(h *History, overview *Recording) (losses []attributedLoss) {
	windows, skipped := h.windows(overview), false
	open := h.faultPeriods(slices.DeleteFunc(slices.Clone(h.Faults), func(f Fault) bool { return !f.isOpen() }))
	for i, window := range slices.Backward(windows) {
		if len(windows)-i > 2*maxIncidents { // each window is expensive to read
			r.EarlierUntil = cmp.Or(r.EarlierUntil, window.To)
		}
		if r.EarlierUntil != 0 && (!open.Touch(window) || len(r.Incidents) >= 2*maxIncidents) {
			skipped = true
			continue
		}
		losses = append(losses, r.examine(h, window, overview)...)
	}
	if skipped {
		r.note("Requests that never reached a gateway were not estimated for all the time before %s.", r.EarlierUntil)
	}
	slices.Reverse(r.Incidents)
	return losses
}

// admits reports whether there is room for a group, which must be older than those that were added. Incidents that
// began at the same instant stay together, because the end of a period could not separate them.
func (r *IncidentReport) admits(g *group) bool {
	if n := len(r.Incidents); n >= maxIncidents && r.EarlierUntil == 0 {
		if oldest := r.Incidents[n-1].From; g.From < oldest && oldest > r.From+1 {
			r.EarlierUntil = oldest - 1
		}
	}
	return r.EarlierUntil == 0 || len(r.Incidents) < 2*maxIncidents && slices.ContainsFunc(g.faults, Fault.isOpen)
}

func (f Fault) isOpen() bool { return f.Ended == 0 && !f.Planned }

// newest keeps the last n entries of a list, and adds a note if there were more.
func newest[T any](r *IncidentReport, list []T, n int, name string) []T {
	if len(list) > n {
		r.note("There were %d %s, of which the newest %d are shown. To see the others, run: meridian events", len(list), name, n)
	}
	return list[max(0, len(list)-n):]
}

func (r *IncidentReport) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

func (r *IncidentReport) addOwnViews(h *History) {
	for _, f := range h.OwnViews {
		if f.Hidden || f.Planned || !r.contains(f.At) || !h.concerns(f) {
			continue
		}
		i := slices.IndexFunc(r.OwnViews, func(v OwnView) bool { return slices.Equal(v.Nodes, f.Nodes) && f.At <= v.To+spreadTime })
		if i < 0 {
			i, r.OwnViews = len(r.OwnViews), append(r.OwnViews, OwnView{Period: Period{f.At, f.At}, Nodes: f.Nodes})
		}
		r.OwnViews[i].To = f.At
		r.OwnViews[i].Faults++
	}
	r.OwnViews = newest(r, r.OwnViews, maxIncidents, "periods in which nodes were cut off")
}

func (r *IncidentReport) addEvents(events []Event) {
	for _, e := range events {
		if !r.contains(e.At) {
			continue
		}
		if r.Events = append(r.Events, e); e.By != "" {
			r.Actions = append(r.Actions, e)
		}
	}
	r.Events, r.Actions = newest(r, r.Events, maxEvents, "events"), newest(r, r.Actions, maxEvents, "operator actions")
}

// windows returns the parts of the report's period to search for incidents. overview holds the
// traffic counts of the whole period. If they have a resolution of one second, the whole period is
// searched. Otherwise, windows returns the time around each sign of a problem, which the caller
// reads again at a finer resolution.
func (h *History) windows(overview *Recording) Periods {
	if overview.Step <= oneSecond {
		return Periods{h.Period}
	}
	found := slices.Concat(h.faultPeriods(h.Faults), overview.bursts(h.Location, h.Period))
	for _, l := range overview.gateways(h.Location).logs {
		found = append(found, slices.DeleteFunc(overview.downtimes(l.Node), func(gap Period) bool { return !overview.undetectable(gap) })...)
	}
	for i := range found {
		found[i] = h.Clip(found[i].widen(maxDetection, maxDetection+Stamp(overview.TTL.Milliseconds())))
	}
	return slices.DeleteFunc(found, func(p Period) bool { return p.Length() == 0 }).Merge(0)
}

// examine finds the incidents in a time window and adds them to the report, newest first. It returns the
// estimates of the requests that never reached a gateway in that window.
func (r *IncidentReport) examine(h *History, window Period, counts *Recording) []attributedLoss {
	if window != h.Period {
		counts = h.Read(window, h.Profile)
	}
	totals := counts
	if h.Profile != "" {
		totals = h.Read(window, "")
	}
	if step, _ := totals.resolution(); step > maxEstimateStep {
		r.note("Requests that never reached a gateway were not estimated from %s to %s, because the counts have a resolution of %s. "+
			"A shorter period may have a finer one.", window.From, window.To, duration(step))
	}
	losses := h.attribute(totals.losses(h.Faults, window))
	groups := h.groups(window, counts, totals.credible(h.Faults), losses)
	for _, g := range slices.Backward(groups) {
		if !r.admits(g) {
			continue
		}
		concurrent := slices.ContainsFunc(groups, func(other *group) bool { return other != g && other.touches(g.Period) })
		r.Incidents = append(r.Incidents, h.incident(counts, g, concurrent))
	}
	return losses
}

// credible returns the faults without the likely false alarms. A gateway that is cut off from the
// network sees the other locations as down. A fault is therefore dropped if it was detected only by
// gateways in other locations that were receiving almost no requests at the time.
func (r *Recording) credible(faults []Fault) []Fault {
	silences := r.silences(faults)
	return slices.DeleteFunc(slices.Clone(faults), func(f Fault) bool {
		return len(f.Nodes) > 0 && !slices.ContainsFunc(f.Nodes, func(node string) bool {
			return !slices.ContainsFunc(silences, func(s silence) bool {
				return s.log.Node == node && s.contains(f.At) && !slices.Contains(f.Locations, s.log.Location)
			})
		})
	})
}

func (h *History) concerns(f Fault) bool {
	return h.Location == "" || slices.Contains(f.Locations, h.Location)
}

func (h *History) faultPeriods(faults []Fault) (out Periods) {
	for _, f := range faults {
		if h.concerns(f) && (!f.Planned || f.Down) {
			out = append(out, h.periodOf(f))
		}
	}
	return out
}

// bursts returns the periods in which a considerable share of a gateway's requests failed.
// At least minChange requests must have failed. A share above success.MinRise always counts as considerable.
func (r *Recording) bursts(in routing.LocationName, within Period) (out Periods) {
	step, _ := r.resolution()
	// Lower the threshold for long intervals, which average out a short burst.
	share := success.MinRise * min(1, incidentDistance.Since(0).Seconds()/step.Seconds())
	for _, l := range r.gateways(in).logs {
		g, usual := traffic{logs: []*NodeLog{l}}, l.medianFailureRate()
		normal := func(p Period) bool {
			tolerated := min(success.MinRise, share+3*usual)
			return g.count(failedRequests, p.From, p.To) <= tolerated*g.count(TotalRequests, p.From, p.To)
		}
		var steps Periods
		for _, s := range l.Samples {
			if p := (Period{s.At - r.Step, s.At}); !normal(p) {
				steps = append(steps, p)
			}
		}
		for _, p := range steps.Merge(incidentDistance) {
			if p.touches(within) && g.count(failedRequests, p.From, p.To) >= minChange && !normal(p) {
				out = append(out, p)
			}
		}
	}
	return out
}

func (l NodeLog) medianFailureRate() float64 {
	rates := []float64{0}
	for i := 1; i < len(l.Samples); i++ {
		if a, b := &l.Samples[i-1], &l.Samples[i]; b.Arrivals > a.Arrivals {
			rates = append(rates, float64(b.Errors-a.Errors)/float64(b.Arrivals-a.Arrivals))
		}
	}
	slices.Sort(rates)
	return rates[(len(rates)-1)/2]
}

// onset estimates when a problem began, given the time at which it was detected. It steps back in
// time while more than twice the usual number of requests failed, for up to maxDetection.
func (r *Recording) onset(in routing.LocationName, at Stamp) Stamp {
	g, earliest := r.gateways(in), at-maxDetection
	usual := g.count(failedRequests, earliest-rateBaseline, earliest) * float64(r.Step) / float64(rateBaseline)
	for at > earliest && g.count(failedRequests, at-r.Step, at) > 2*usual {
		at = (at - 1) / r.Step * r.Step
	}
	return at
}

// attributedLoss is an estimate of lost requests, broken down by profile.
type attributedLoss struct {
	loss
	profiles map[string]float64
}

// attribute divides each gateway's lost requests among the profiles, in proportion to the requests
// that they had at that gateway before the outage. It keeps only the losses that match h.Profile
// and h.Location, if those are set.
func (h *History) attribute(losses []loss) (out []attributedLoss) {
	for _, l := range losses {
		if h.Location != "" && l.log.Location != h.Location {
			continue
		}
		before := h.Read(Period{l.From - 2*baselineLength*oneSecond, l.From}, "").Coverage[l.log.Node].Profiles
		var sum Tally
		for _, t := range before {
			sum = sum.Plus(*t)
		}
		a := attributedLoss{l, map[string]float64{}}
		for name, t := range before {
			if t.Requests > 0 && (h.Profile == "" || name == h.Profile) {
				a.profiles[name] = l.requests * t.Requests / sum.Requests
			}
		}
		if h.Profile != "" {
			a.requests = a.profiles[h.Profile]
		}
		if a.requests > 0 {
			out = append(out, a)
		}
	}
	return out
}

func whole(v float64) uint64 { return uint64(math.Round(max(0, v))) }

func newFailedRequests(requests, failed float64, losses []attributedLoss, part func(attributedLoss) float64) FailedRequests {
	f := FailedRequests{Requests: whole(max(requests, failed)), Counted: whole(failed)}
	for _, l := range losses {
		if l.unconfirmed {
			f.Unconfirmed += whole(part(l))
		} else {
			f.Estimated += whole(part(l))
		}
	}
	f.Failed = f.Counted + f.Estimated
	return f
}

// impact adds up the failed requests in counts and the estimated losses, both in total and for each
// profile. If only lists locations, the counts of the others are left out.
func (h *History) impact(counts *Recording, losses []attributedLoss, only []routing.LocationName) (out Impact) {
	var all Tally
	out.Resolution, out.ProfileResolution = counts.resolution()
	sums := map[string]Tally{}
	for _, l := range losses {
		for name := range l.profiles {
			sums[name] = Tally{}
		}
	}
	for _, l := range counts.Nodes {
		selected := (h.Location == "" || l.Location == h.Location) && (only == nil || slices.Contains(only, l.Location))
		if c := counts.Coverage[l.Node]; selected {
			all = all.Plus(c.Total)
			for name, t := range c.Profiles {
				sums[name] = sums[name].Plus(*t)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		t := sums[name]
		out.Profiles = append(out.Profiles, ProfileImpact{name, whole(t.Answers), newFailedRequests(t.Requests, t.Failed, losses, func(l attributedLoss) float64 { return l.profiles[name] })})
	}
	slices.SortStableFunc(out.Profiles, func(a, b ProfileImpact) int { return cmp.Compare(b.Failed, a.Failed) })
	out.Failures = newFailedRequests(all.Requests, all.Failed, losses, func(l attributedLoss) float64 { return l.requests })
	out.Failures.Abandoned = whole(all.Abandoned)
	return out
}
