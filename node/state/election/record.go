package election

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"meridian/routing"
)

// Cause says why a location became active.
type Cause string

// The causes.
const (
	CauseFirst      Cause = "first"      // no location was active
	CauseForced     Cause = "forced"     // an operator has activated it
	CauseWithdrawn  Cause = "withdrawn"  // an operator or a drill has taken the previous one out of service
	CauseDown       Cause = "down"       // the previous one has failed
	CausePreferred  Cause = "preferred"  // it has a better priority, and can be used again
	CauseSwitchover Cause = "switchover" // an operator has moved the profile there
	CausePrimary    Cause = "primary"    // it passes its primaryCheck
)

// Phase says what a switchover waits for. Within a term, it only decreases.
type Phase uint8

// The phases.
const (
	Complete      Phase = iota
	AwaitsBackend       // the new location must become ready
	Paused              // the operator must continue it
)

// Locations is a comparable set of locations: their sorted names, separated by spaces.
type Locations string

// LocationsOf returns a set.
func LocationsOf(names ...routing.LocationName) (l Locations) {
	for _, name := range names {
		l = l.set(name, true)
	}
	return l
}

// List returns the sorted names.
func (l Locations) List() []string { return strings.Fields(string(l)) }

// Has reports whether a location is in the set.
func (l Locations) Has(name routing.LocationName) bool {
	return l != "" && slices.Contains(l.List(), string(name))
}

func (l Locations) set(name routing.LocationName, member bool) Locations {
	names := slices.DeleteFunc(l.List(), func(other string) bool { return other == string(name) })
	if member {
		names = append(names, string(name))
		slices.Sort(names)
	}
	return Locations(strings.Join(names, " "))
}

// Record names the active location of a profile. The zero Record names none.
type Record struct {
	Term     uint64               `json:"term"`
	Location routing.LocationName `json:"location"`
	Previous routing.LocationName `json:"previous,omitempty"`
	Cause    Cause                `json:"cause,omitempty"`
	// Decided is when the location was chosen, by the clock of any node that wrote the Record (see activation.go).
	Decided time.Time `json:"decided,omitzero"`
	// ForcedTerm is the Term of the last activation that this Record follows or overrules.
	ForcedTerm uint64 `json:"forcedTerm,omitempty"`
	// ForcedFrom is the latest Term before ForcedTerm that is known, or 0.
	ForcedFrom uint64   `json:"forcedFrom,omitempty"`
	Phase      Phase    `json:"phase,omitempty"`
	Failback   Failback `json:"failback,omitzero"`
}

// compare orders records. Two that differ only in their other fields are equal.
func (r Record) compare(o Record) int {
	return cmp.Or(cmp.Compare(r.Term, o.Term), cmp.Compare(r.Location, o.Location))
}

// Failback is what keeps a profile from returning to the location with the best priority. Each Record
// inherits it from the one before.
type Failback struct {
	// Revision orders the values within a term. It is 0 if release 0.5.0 has saved the Record.
	Revision uint64 `json:"revision"`
	// Deposed lists the locations that were replaced while they were down, so that their data may be stale.
	Deposed Locations `json:"deposed,omitempty"`
	// Preferred ranks first, until the plan puts another location ahead of Over.
	Preferred routing.LocationName `json:"preferred,omitempty"`
	Over      routing.LocationName `json:"over,omitempty"`
}

// The first revisions of a term.
const (
	inferredRevision = 1 + iota
	writtenRevision
)

func (f Failback) compare(o Failback) int {
	return cmp.Or(cmp.Compare(f.Revision, o.Revision), cmp.Compare(len(f.Deposed), len(o.Deposed)),
		cmp.Compare(f.Deposed, o.Deposed), cmp.Compare(f.Preferred, o.Preferred), cmp.Compare(f.Over, o.Over))
}

func (f *Failback) prefer(location routing.LocationName, v *View) {
	if len(v.Candidates) > 0 {
		f.Preferred, f.Over = location, v.Candidates[0].Location
	}
}

// after returns the Failback of r, whose previous location may have failed.
func (f Failback) after(r Record, failed bool, v *View) Failback {
	failed = failed && v.ManualFailback
	if f.Deposed = f.Deposed.set(r.Previous, failed); failed {
		f.prefer(r.Location, v)
	}
	return f
}

// deposed returns the locations that must not become active.
func (r Record) deposed(v *View) Locations {
	if !v.ManualFailback {
		return ""
	}
	return r.Failback.Deposed.set(r.Location, false)
}

// preferred returns the location that ranks ahead of the plan's priorities, or "".
func (r Record) preferred(v *View) routing.LocationName {
	if f := r.Failback; v.index(f.Over) <= 0 && (v.ManualFailback || f.Deposed == "") {
		return f.Preferred
	}
	return ""
}

// setView applies a new View. If the plan now puts another location ahead of Failback.Over, it clears
// Failback.Preferred, so that the preference does not return with the earlier priorities.
func (p *profile) setView(v *View) {
	if f := &p.Failback; f.Preferred != "" && p.view.index(f.Over) == 0 && v.index(f.Over) != 0 {
		f.prefer(p.preferred(v), v)
		f.Revision++
	}
	p.view = v
}

// moveTo writes the next Record.
func (e *Election) moveTo(p *profile, location routing.LocationName, cause Cause) {
	p.resumed = true
	next := Record{
		Term: p.Term + 1, Location: location, Previous: p.Location, Cause: cause, Decided: e.now.UTC(),
		ForcedTerm: p.ForcedTerm, ForcedFrom: p.ForcedFrom, Failback: p.Failback,
	}
	if e.mayBeReplaced(p) && cause != CauseSwitchover {
		next.Decided = p.Decided // a failover among returning nodes must not outrank an activation
	}
	if cause == CauseForced { // it must outrank what locations that are out of contact have written before
		next.Term, next.Decided = max(next.Term, p.view.ForcedTerm), p.view.ForcedAt.UTC()
		next.ForcedTerm = next.Term
		if repeated := p.Cause == CauseForced && p.Location == location; !repeated || p.ForcedFrom == 0 {
			next.ForcedFrom = p.Term
		}
	}
	if next.Failback.Preferred = p.preferred(p.view); !p.view.ManualFailback {
		next.Failback.Deposed = ""
	}
	if p.Location != "" && p.Phase == Complete { // otherwise it has had no requests
		next.Failback = next.Failback.after(next, e.hasFailed(p, cause), p.view)
	}
	if cause == CauseSwitchover || cause == CauseForced && next.Failback.Preferred != "" {
		next.Failback.prefer(location, p.view)
	}
	next.Failback.Revision = writtenRevision
	p.setRecord(next, e.now)
}

// hasFailed reports whether the active location really is down as it is replaced.
func (e *Election) hasFailed(p *profile, cause Cause) bool {
	c := p.view.candidate(p.Location)
	silent := !e.anyGateway(p.Location, func(*Status) bool { return true })
	// One node's silence counts only where the health status cannot be relied on.
	unjudged := cause == CauseForced || p.view.Frozen || c.Drilled && cause == CauseDown || !e.quorum.hasMajorities()
	// After a partition, the health status can still reflect what the other side saw.
	works := (cause == CauseSwitchover || cause == CausePreferred) && c.Gateways && e.ready(p.name, c)
	return silent && c.Gateways && unjudged || !c.Drilled && (cause == CauseDown || c.Down && !works)
}

// deposeLate deposes the previous location if an operator has replaced it before its failure was detected.
// A switchover may well stop its application, so only the loss of its gateways counts then.
func (e *Election) deposeLate(p *profile) {
	c := p.view.candidate(p.Previous)
	// A node that has just started does not know how old the Record is.
	recent := p.since.Sub(p.began) > time.Second && e.now.Sub(latest(p.since, p.switching)) < maxDetection
	if !recent || !p.view.ManualFailback || c.Drilled || p.Failback.Revision != writtenRevision {
		return
	}
	failed := e.isLost(p, c) || p.Cause != CauseSwitchover && e.broken(p.name, c.Location)
	// A node that is being cut off loses its peers one after the other, so being present is not enough.
	justHeard := func(id NodeID) bool { return id == e.self.ID || e.now.Sub(e.peer(id).heard) < minSilence }
	if failed && e.quorum.reaches(majority, justHeard) && !p.Failback.Deposed.Has(c.Location) {
		p.Failback = p.Failback.after(p.Record, true, p.view)
		p.Failback.Revision++
	}
}

// isLost reports whether a location is down, and none of its gateways runs or was shut down under this Record.
func (e *Election) isLost(p *profile, c Candidate) bool {
	return c.Down && !slices.ContainsFunc(e.members, func(m Member) bool {
		s := e.statusOf(m.ID)
		shutDown := s.Leaving && s.Profiles[p.name].compare(p.Record) == 0
		return c.Gateways && m.Gateway && m.Location == c.Location && (e.present(m.ID) || shutDown)
	})
}

func (p *profile) setRecord(r Record, now time.Time) {
	p.Saved, p.due = Saved{Record: p.completed(r), DiskTest: p.DiskTest}, dueMove{}
	p.failedSince, p.since, p.knewOverride = time.Time{}, now, false
}

// completed adds the Failback to a Record that release 0.5.0 has saved.
func (p *profile) completed(r Record) Record {
	if r.Failback.Revision == 0 && r.Location != "" {
		r.Failback = p.Failback.after(r, r.Cause == CauseDown && !p.view.candidate(r.Previous).Drilled, p.view)
		r.Failback.Revision = inferredRevision
	}
	return r
}

// mergeRecord adds what another node knows about the same Record.
func (p *profile) mergeRecord(theirs *Saved) {
	p.Phase, p.Established = min(p.Phase, theirs.Phase), p.Established || theirs.Established
	if theirs.Failback.compare(p.Failback) > 0 {
		p.Failback, p.ForcedFrom = theirs.Failback, max(p.ForcedFrom, theirs.ForcedFrom)
	}
}
