package drill

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// This file measures the times that need no gateway, and builds the first page of a report.

// Context describes the cluster when a drill started. Drills of earlier releases have none.
type Context struct {
	Zone      string   `json:"zone,omitempty"`
	Hosts     []string `json:"hosts,omitempty"` // of the drilled services
	MoreHosts int      `json:"moreHosts,omitempty"`
	Version   string   `json:"version,omitempty"`
	Person    string   `json:"person,omitempty"` // Spec.By in words
	// TTL is the longest one of the drilled services.
	TTL time.Duration `json:"ttl,omitempty"`
	// UncountedTTL is the longest one of those that have no APIs, so that gateways count no requests for them.
	UncountedTTL time.Duration `json:"uncountedTtl,omitempty"`
	// Warning describes an effect of the drill that outlasts it.
	Warning string `json:"warning,omitempty"`
	// DNSOnly is true if no node had the gateway role.
	DNSOnly bool `json:"dnsOnly,omitempty"`
}

// countsRequests reports whether a limit needs the request counts of gateways.
func (h Hypothesis) countsRequests() bool {
	return h.MaxErrorRate != nil || h.MaxErrors != nil || h.MaxShiftSeconds != nil || h.MaxP99Millis != nil
}

// detected returns when every node had detected the outage for every profile.
func (r *Report) detected() Moment {
	if stayed := r.stayedText(); stayed != "" && r.Spec.For < r.Detection.ExpectedMax {
		return Moment{How: "the drill was shorter than the slowest health check can take, and " + stayed}
	}
	return r.Detection.everywhere()
}

// DNSMoved returns when the last name server withdrew the location.
func (r *Report) DNSMoved() Moment {
	m := r.LastApplied
	if r.Spec.Mode == Outage {
		m = r.Detection.everywhere()
	}
	if stayed := r.stayedText(); stayed != "" {
		return Moment{How: stayed}
	}
	return m
}

// Recovery returns when clients were served without the location. Where no requests show that, it is
// when the last cached DNS answer with the location expired.
func (r *Report) Recovery() Moment {
	c, ttl := r.clients(), r.Spec.Context.UncountedTTL
	switch uncounted := r.cacheExpiry(ttl); {
	case c.Verdict == "":
		return r.cacheExpiry(r.Spec.Context.TTL)
	case c.Verdict != Met:
		return Moment{How: c.Why}
	case len(r.Stayed()) > 0, ttl > 0 && uncounted.At > c.Recovered.At:
		return uncounted
	}
	return c.Recovered
}

func (r *Report) cacheExpiry(ttl time.Duration) Moment {
	m := r.DNSMoved()
	if r.Spec.Context.Zone == "" {
		return Moment{How: "the TTL was not recorded"}
	}
	if m.Known {
		m.At, m.After = m.At+Stamp(ttl.Milliseconds()), m.After+ttl
		m.How = "the time until DNS had moved, plus the longest TTL of " + duration(ttl) +
			"; clients that keep an address for longer are not seen"
	}
	return m
}

// timeTarget is a measured time, with its limit if there is one.
type timeTarget struct {
	name, claim string
	limit       *float64
	measured    Moment
	clients     Verdict // of the requests from which the time is measured, if any
}

// timeTargets returns the times that a hypothesis can limit. They include failure detection only in
// outage mode, and apply only to the moved clients if the drill has a Share. Their labels say so.
func (r *Report) timeTargets() []timeTarget {
	h, caveat := r.Spec.Hypothesis, ""
	if r.Spec.Portion() < 1 {
		caveat = ", for " + percent(r.Spec.Portion()) + " of the clients"
	}
	if r.Spec.Mode != Outage {
		caveat += ", without detection"
	}
	recovers := "cached DNS answers expire"
	if r.clients().Verdict != "" {
		recovers = "clients recover"
	}
	return []timeTarget{
		{"Detection time", "health checks detect the outage", h.MaxDetectionSeconds, r.detected(), ""},
		{"Time until DNS had moved" + caveat, "DNS answers move", h.MaxDNSSeconds, r.DNSMoved(), ""},
		{"Recovery time" + caveat, recovers, h.MaxRecoverySeconds, r.Recovery(), r.clients().Verdict},
	}
}

// timeClause checks a target that has a limit. An event that has not happened by then has missed it.
func (r *Report) timeClause(t timeTarget) Clause {
	c := Clause{Claim: t.claim + " within " + seconds(*t.limit), How: t.measured.How}
	ranFully := r.Outcome.Cause == Expired && len(r.Nodes) > 0
	switch {
	case t.measured.Known:
		c.Measured, c.Verdict = formatPrecise(t.measured.After), verdictOf(t.measured.After.Seconds() <= *t.limit)
	case t.clients == NotMet, t.clients != NotMeasurable && ranFully && r.Spec.For.Seconds() >= *t.limit:
		c.Measured, c.Verdict = "not within the drill", NotMet
	default:
		c.Verdict, c.Why = NotMeasurable, t.measured.How
	}
	if c.Verdict == Met && len(r.Missing) > 0 {
		c.Verdict, c.Why = NotMeasurable, "the logs of these nodes are unavailable: "+strings.Join(r.Missing, ", ")
	}
	return r.requireFullDuration(c)
}

// factsTable identifies the drill.
func (r *Report) factsTable() *table {
	s, c := r.Spec, r.Spec.Context
	hosts := strings.Join(c.Hosts, ", ")
	if c.MoreHosts > 0 {
		hosts += fmt.Sprintf(" and %d more (see Profiles)", c.MoreHosts)
	}
	date := ""
	if r.Decided.Known {
		date = r.Decided.At.Time().UTC().Format("2006-01-02 15:04:05 UTC")
	}
	t := &table{Caption: "Record of the drill", Head: []string{"Item", "Value"}}
	for _, row := range [][2]string{
		{"Date", date},
		{"Started by", cmp.Or(c.Person, s.By)},
		{"Reason", s.Reason},
		{"Zone", c.Zone},
		{"Host names", hosts},
		{"Location", s.Location.Label()},
		{"Mode", fmt.Sprintf("%s, for %s", s.Mode, duration(s.For))},
		{"Warning", c.Warning},
		{"Meridian version", c.Version},
	} {
		if row[1] != "" {
			t.add(row[0], row[1])
		}
	}
	return t
}

// targetsTable lists each target beside its measurement. The times are listed even without a target.
func (r *Report) targetsTable() *table {
	t := &table{Caption: "Targets and results", Head: []string{"Measure", "Target", "Measured", "Result"}}
	listed := map[string]bool{}
	for _, target := range r.timeTargets() {
		if target.limit != nil {
			c := r.timeClause(target)
			listed[c.Claim] = true
			t.add(target.name, "at most "+seconds(*target.limit), orDash(c.Measured), string(c.Verdict))
		} else if target.measured.Known {
			t.add(target.name, "none", formatPrecise(target.measured.After), none)
		}
	}
	for _, c := range r.Clauses {
		if !listed[c.Claim] {
			t.add(cmp.Or(c.Measure, "Other"), c.Claim, orDash(c.Measured), string(c.Verdict))
		}
	}
	return t
}
