package election

// An operator may activate a location while others are out of contact and hold Records that it does not know.
// The term of an activation is its time (see moveTo), so it outranks those even after it has ended.

// renewActivation writes a Record if an operator activates the location that is already active. Nodes of
// release 0.5.0 could take that Record for the end of the activation.
func (e *Election) renewActivation(p *profile) {
	responsible := e.self.Location == p.Location || !p.view.candidate(p.Location).Gateways
	isNew := p.view.Forced == p.Location && p.Term < p.view.ForcedAt && !p.Pinned
	if responsible && isNew && e.settled && !e.hasLegacyNodes() {
		e.moveTo(p, p.Location, CauseForced)
	}
}

// deposeOverlooked deposes the location of this node's previous Record, if the author of an activation did
// not know that Record. The data of the two locations may then differ.
func (p *profile) deposeOverlooked(old Record) {
	overlooked := p.ForcedFrom > 0 && p.ForcedFrom < old.Term && old.Term < p.ForcedTerm
	if overlooked && old.Location != p.Location {
		p.Failback = p.Failback.after(Record{Location: p.Location, Previous: old.Location}, true, p.view)
		p.Failback.Revision++
		p.ForcedFrom = old.Term // other nodes that return with the same Record must not undo a release
	}
}

// showsActivation reports whether a gateway's status tells if the active location is forced. One from
// before the activation cannot show that it has ended.
func (p *profile) showsActivation(theirs ProfileStatus) bool {
	return theirs.Location == p.Location && (theirs.Forced || theirs.Term >= p.ForcedTerm)
}
