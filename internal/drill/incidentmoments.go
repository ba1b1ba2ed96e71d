package drill

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"meridian/internal/catalogue"
	"meridian/routing"
)

// maxFaults is the maximum number of faults that an incident lists.
const maxFaults = 50

// Incident is a group of related faults and failed requests.
type Incident struct {
	Period
	Cause      string                 `json:"cause,omitempty"`    // the location, node or address that failed, as in the status
	Services   int                    `json:"services,omitempty"` // the number that its faults concern
	Locations  []routing.LocationName `json:"locations,omitempty"`
	Faults     []Fault                `json:"faults,omitempty"`
	MoreFaults int                    `json:"moreFaults,omitempty"`
	// NoAlternative is true if a service had no healthy endpoint to move to, for at least part of the time.
	NoAlternative bool `json:"noAlternative,omitempty"`

	// MovedTo lists the other locations whose share of the DNS answers rose.
	MovedTo []routing.LocationName `json:"movedTo,omitempty"`
	// Service is one of the services that its faults concern.
	Service string `json:"service,omitempty"`

	Began        Moment `json:"began"`
	Detected     Moment `json:"detected"`
	FirstChanged Moment `json:"firstChanged"`
	ClientsMoved Moment `json:"clientsMoved"`
	LastFailure  Moment `json:"lastFailure"`
	Recovered    Moment `json:"recovered"`

	Impact
	Answers  Curves   `json:"answers"`
	Arrivals Curves   `json:"arrivals"`
	Failed   Curves   `json:"failed"`
	Shares   []Shares `json:"shares"`
	Latency  []Phase  `json:"latency,omitempty"`
}

// incident describes a group. If others are concurrent, it counts only the requests in its own locations.
func (h *History) incident(counts *Recording, g *group, concurrent bool) Incident {
	p := g.Period
	in := Incident{Period: p, Faults: g.faults}
	in.Began = Moment{Known: true, At: p.From, How: beganMethod}
	in.locate(counts, h.Location, g.losses)
	drilled := in.beginWithDrill(h.Events)
	var only []routing.LocationName
	if concurrent {
		only = in.Locations
	}
	in.Impact = h.impact(h.Read(h.Clip(p), h.Profile), g.losses, only)
	in.NoAlternative = slices.ContainsFunc(in.Faults, func(f Fault) bool { return f.NoAlternative })
	in.timeFaults()
	if drilled && in.FirstChanged.Known { // a drill does not count the circuit breakers, which can be faster
		in.Detected = in.FirstChanged
	}
	in.timeFailures(g.bursts, g.losses)
	in.timeMove(counts, g.losses)
	in.Faults = slices.DeleteFunc(in.Faults, func(f Fault) bool { return f.Hidden })
	in.findCause()
	in.Faults, in.MoreFaults = in.Faults[:min(len(in.Faults), maxFaults)], max(0, len(in.Faults)-maxFaults)

	t := counts.timeline(p.widen(rateBaseline, rateBaseline))
	spans := slices.Repeat([]span{{p.From, p.To, true}}, len(t.Nodes))
	in.Answers, in.Arrivals = t.curves(in.Began, answered, answersMethod), t.curves(in.Began, arrived, arrivalsMethod)
	in.Failed, in.Shares = t.curves(in.Began, failed, countedMethod), t.shares(spans)
	in.findDestinations()
	if h.Profile == "" {
		in.Latency = t.phases(spans)
	}
	return in
}

const beganMethod = "the first failed request or probe, or the last report of a location that fell silent; " +
	"without traffic, a fault can begin up to one probe interval before a probe fails"

// beginWithDrill dates an incident from the outage drill that caused it, as the drill's own report does.
func (in *Incident) beginWithDrill(events []Event) (found bool) {
	for _, e := range slices.Backward(events) {
		if e.At > in.From+recordingLag || e.At < in.From-maxDetection || !slices.Contains(in.Locations, e.Location) {
			continue
		}
		if e.Kind == catalogue.DrillStarted && strings.HasPrefix(e.Text, string(Outage)) {
			in.Began.At, in.Began.How = e.At, "the start of the outage drill"
			return true
		}
		if e.Kind == catalogue.DrillStarted || e.Kind == catalogue.DrillEnded {
			break
		}
	}
	return false
}

func (in *Incident) findCause() {
	services := map[string]bool{}
	for _, f := range in.Faults {
		if f.Cause != "" {
			in.Cause = cmp.Or(in.Cause, f.wideCause())
		}
		if len(f.Profiles) > 0 {
			services[f.Profiles[0]] = true
		}
		for _, name := range f.Services {
			services[name] = true
		}
	}
	if in.Services = len(services); in.Services > 0 {
		in.Service = slices.Min(slices.Collect(maps.Keys(services)))
	}
}

func (in *Incident) findDestinations() {
	const minRise = 1.05 // shares also vary by chance
	for _, s := range in.Shares {
		before, _ := s.Answers[0].Share()
		during, _ := s.Answers[1].Share()
		if in.FirstChanged.Known && during > before*minRise && !slices.Contains(in.Locations, s.Location) {
			in.MovedTo = append(in.MovedTo, s.Location)
		}
	}
}

// moment converts a timestamp to a Moment relative to the start of the incident. The how argument
// describes how the time was measured. If the timestamp is zero, the Moment is unknown, and the why
// argument gives the reason.
func (in *Incident) moment(at Stamp, nodes []string, how, why string) Moment {
	if at == 0 {
		return Moment{How: why}
	}
	return knownMoment(in.Began, at, strings.Join(nodes, ", "), how)
}

func (in *Incident) locate(counts *Recording, filter routing.LocationName, losses []attributedLoss) {
	for _, f := range in.Faults {
		in.Locations = append(in.Locations, f.Locations...)
	}
	for _, l := range losses {
		in.Locations = append(in.Locations, l.log.Location)
	}
	if len(in.Locations) == 0 {
		for _, l := range counts.gateways(filter).logs {
			if len(counts.bursts(l.Location, in.Period)) > 0 {
				in.Locations = append(in.Locations, l.Location)
			}
		}
	}
	slices.Sort(in.Locations)
	in.Locations = slices.Compact(in.Locations)
}

func (in *Incident) timeFaults() {
	var first, changed Fault
	var ended Stamp
	for _, f := range slices.Backward(in.Faults) {
		if first, ended = f, max(ended, f.Ended); f.ChangesDNS {
			changed = f
		}
	}
	const undetected = "no health check, circuit breaker or steering decision reported a fault"
	why := undetected
	if slices.ContainsFunc(in.Faults, func(f Fault) bool { return f.Ended == 0 }) {
		ended, why = 0, "a fault had not ended by the end of the period"
	}
	in.Detected = in.moment(first.At, first.Nodes, "when the first node reported a fault", undetected)
	in.FirstChanged = in.moment(changed.At, changed.Nodes, "when the first node marked a target as down or steered clients away; DNS follows immediately if there is an alternative",
		"no health check or steering decision affected DNS")
	in.Recovered = in.moment(ended, nil, "when the last fault ended", why)
}

func (in *Incident) timeFailures(bursts Periods, losses []attributedLoss) {
	var last Stamp
	for _, p := range bursts {
		last = max(last, p.To)
	}
	for _, l := range losses {
		last = max(last, l.To)
	}
	in.LastFailure = in.moment(last, nil, "the end of the last interval with many failed or missing requests", "no gateway counted a considerable share of failed requests")
}

// timeMove sets in.ClientsMoved, the time by which the clients had left the incident's locations.
func (in *Incident) timeMove(counts *Recording, losses []attributedLoss) {
	if n := len(losses); n > 0 {
		in.ClientsMoved = Moment{How: "the requests at all gateways together were not seen to return to their earlier rate"}
		if last := losses[n-1]; last.moved {
			in.ClientsMoved = in.moment(max(last.To, in.FirstChanged.At), nil, "when the requests at all gateways together were back at their earlier rate", "")
		}
		return
	}
	own, all := counts.gateways(in.Locations...), counts.gateways()
	before := own.count(TotalRequests, in.From-rateBaseline, in.From)
	if before == 0 {
		in.ClientsMoved = in.estimateMove(Stamp(counts.TTL.Milliseconds()))
		return
	}
	in.ClientsMoved = Moment{How: "requests kept arriving there; gateways may have relayed them, or only some profiles moved"}
	total, window := all.count(TotalRequests, in.From-rateBaseline, in.From), 5*counts.Step
	// Requests also stop arriving at a location that is cut off, so they must have appeared elsewhere.
	expected := (1 - stragglers*before/total) * all.count(TotalRequests, in.From-2*window, in.From) / 2
	expiry := in.FirstChanged.At + Stamp(counts.TTL.Milliseconds())
	for at := max(in.From, in.FirstChanged.At); at < min(in.To, counts.To); at += counts.Step {
		n := all.count(TotalRequests, at, at+window)
		if n >= minChange && (n >= expected || at >= expiry) && own.count(TotalRequests, at, at+window) <= stragglers*before/total*n {
			in.ClientsMoved = in.moment(at, nil, "when the location's share of the requests had fallen by "+percent(1-stragglers), "")
			return
		}
	}
}

// estimateMove returns when the clients that no gateway sees should have moved.
// That is the time of the DNS change plus the longest TTL.
func (in *Incident) estimateMove(ttl Stamp) Moment {
	const unseen = "no gateway there had requests before the incident"
	expiry := in.FirstChanged.At + ttl
	switch {
	case !in.FirstChanged.Known || ttl == 0:
		return Moment{How: unseen}
	case in.NoAlternative:
		return Moment{How: "a service had no healthy alternative"}
	case in.Recovered.Known && in.Recovered.At < expiry:
		return Moment{How: "the faults ended before all cached DNS answers had expired"}
	}
	m := in.moment(expiry, nil, "estimate: the DNS change plus the longest TTL, because "+unseen+
		"; services without a health check do not move", "")
	m.Estimated = true
	return m
}
