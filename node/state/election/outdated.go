package election

import "slices"

// A node that cannot save a Record still acts on it, so that a bad disk does not prevent a failover. If all
// such nodes restart, the cluster agrees on the earlier Record, whose location has stale data. They therefore
// count as Outdated. A profile that has stopped resumes only if the other nodes would know of any failover,
// or when an operator activates a location.

// DistrustSaved marks the saved state of every profile as Outdated. It must be called before the first Step.
func (e *Election) DistrustSaved() { e.outdated = true }

// trackOutdated clears p.Outdated once a gateway serves under this node's Record.
func (e *Election) trackOutdated(p *profile) {
	p.Outdated = p.Outdated && !p.Serving && len(e.serving(p)) == 0
}

// remembers reports whether a node is in contact, and has not lost a Record.
func (e *Election) remembers(p *profile, id NodeID) bool {
	if id == e.self.ID {
		return !p.Outdated
	}
	return e.present(id) && !e.peer(id).status.Profiles[p.name].Outdated
}

// majorityMayHaveForgotten reports whether nodes that are Outdated or out of contact could have replaced the
// active location. They had no time for that if this node or another has just had a majority.
func (e *Election) majorityMayHaveForgotten(p *profile) bool {
	if !p.view.keepsDeposedOut() || p.Location == "" || p.view.Forced == p.Location {
		return false
	}
	current := func(theirs ProfileStatus) bool { return theirs.Current }
	if e.now.Sub(p.lastMajority) < Lease || e.anyPeer(p.name, current) {
		return false
	}
	return !e.quorum.reaches(half, func(id NodeID) bool { return e.remembers(p, id) })
}

// standbyMayHaveForgotten is the same for two locations, while they are in contact. The active one decides,
// because it need not stop unless it has restarted too.
func (e *Election) standbyMayHaveForgotten(p *profile) bool {
	if p.Location == e.self.Location {
		return !p.resumed
	}
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Location == p.Location && e.present(m.ID) && e.statusOf(m.ID).Profiles[p.name].Uncertain
	})
}

// awaitOperator sets p.Uncertain, and lists the locations with Outdated nodes in p.awaited.
func (e *Election) awaitOperator(p *profile) {
	for _, m := range e.members {
		if e.present(m.ID) && !e.remembers(p, m.ID) && !slices.Contains(p.awaited, string(m.Location)) {
			p.Uncertain, p.awaited = true, append(p.awaited, string(m.Location))
		}
	}
}
