package election

import (
	"slices"

	"meridian/routing"
)

// An operator may activate a location while others are out of contact and hold Records that it does not know.
// The term of an activation is its time (see moveTo), so it outranks those even after it has ended. An
// activation that has ended loses only if the other side went on without it. The losing location is
// deposed, because its data may differ.

// renewActivation writes a Record if an operator activates the location that is already active.
func (e *Election) renewActivation(p *profile) {
	responsible := e.self.Location == p.Location || !p.view.candidate(p.Location).Gateways
	isNew := p.view.Forced == p.Location && p.Term < p.view.ForcedTerm && !p.Pinned
	if responsible && isNew && e.settled {
		e.moveTo(p, p.Location, CauseForced)
	}
}

// trackActivation sets p.Forced and p.ActivationEnded. A Record can arrive before its override, so a missing
// override shows the end only to a node that has had it, has heard of the end, or has restarted with the Record.
func (p *profile) trackActivation() {
	forced := p.view.Forced != ""
	p.Forced = forced && p.view.Forced == p.Location
	p.knewOverride = p.knewOverride || p.Forced
	p.ActivationEnded = !forced && p.knewOverride && p.Cause == CauseForced && p.Term == p.ForcedTerm
}

// showsActivation reports whether a gateway's status tells if the active location is forced. One from
// before the activation cannot show that it has ended.
func (p *profile) showsActivation(theirs ProfileStatus) bool {
	return theirs.Location == p.Location && (theirs.Forced || theirs.Term >= p.ForcedTerm)
}

// servesByActivation reports whether this gateway serves because of an operator, and a majority that does not
// know of that has chosen another location. Statuses can arrive long before the override does.
func (p *profile) servesByActivation(theirs ProfileStatus) bool {
	byOperator := theirs.ForcedTerm >= p.Term || theirs.Pinned
	return p.Forced && p.Pinned && p.Busy && theirs.Location != p.Location && !byOperator
}

// outranksEndedActivation reports whether another node's Record is an activation that began and ended in a
// minority, while this side has had a majority all along or has made a later decision.
func (e *Election) outranksEndedActivation(p *profile, theirs ProfileStatus) bool {
	if !theirs.ActivationEnded || theirs.Established && e.quorum.hasMajorities() {
		return false
	}
	hasMajority := p.Current && p.Established && e.now.Sub(p.lastMajority) < stopTime // the machine may have been suspended
	keptMajority := hasMajority && p.CurrentSince.Before(theirs.Decided)
	return keptMajority || theirs.overlooked(p.Record) && p.Decided.After(theirs.Decided)
}

// overlooked reports whether the last activation in r was made without knowing another Record.
func (r Record) overlooked(other Record) bool {
	repeats := other.Cause == CauseForced && other.Location == r.Location
	return !repeats && r.ForcedFrom > 0 && r.ForcedFrom < other.Term && other.Term < r.ForcedTerm
}

// overrule writes this node's Record again, with a term above that of a Record with another history.
func (e *Election) overrule(p *profile, theirs Record) {
	next := p.Record
	next.Term, next.ForcedTerm, next.ForcedFrom = theirs.Term+1, theirs.ForcedTerm, p.Term
	if p.Forced {
		next.Cause, next.Previous, next.ForcedTerm, next.ForcedFrom = CauseForced, theirs.Location, next.Term, theirs.Term
	}
	p.setRecord(next, e.now)
	p.depose(theirs.Location)
}

// deposeOverlooked applies this node's previous Record to one whose author activated a location without knowing it.
func (p *profile) deposeOverlooked(old Record) {
	if !p.overlooked(old) {
		return
	}
	for _, location := range old.deposed(p.view).List() {
		p.depose(routing.LocationName(location))
	}
	p.depose(old.Location)
	p.ForcedFrom = old.Term // other nodes that return with the same Record must not undo a release
}

// depose deposes a location, unless it is the active one.
func (p *profile) depose(location routing.LocationName) {
	if location != p.Location {
		p.Failback = p.Failback.after(Record{Location: p.Location, Previous: location}, true, p.view)
		p.Failback.Revision++
	}
}

// mayBeReplaced reports whether an operator may have activated a location while this node was stopped.
func (e *Election) mayBeReplaced(p *profile) bool {
	if e.needsMajority(p) {
		return !p.Current
	}
	return slices.ContainsFunc(e.members, func(m Member) bool { return m.Voter && e.lastHeard(m.Location).IsZero() })
}
