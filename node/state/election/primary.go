package election

import (
	"time"

	"meridian/routing"
)

const (
	// rivalTime is how long two locations must pass together to be rivals. In a switchover, news of the old
	// primary can be late.
	rivalTime = 3 * time.Second
	// replicaTime is how long a deposed location must reply as a replica. A stale primary does so while it starts.
	replicaTime = 10 * time.Second
)

// database is what the nodes in contact say about a profile's primaryCheck.
type database struct {
	primaries Locations // see Checks.Primary
	passing   Locations // those of them whose latest probe has passed, at a node that is not silent
	replicas  Locations
	checked   Locations // those with any result

	passingSince, replicasSince time.Time // when passing, and when either passing or replicas, last changed

	demoted    bool      // the last proper reply to this location's check did not pass
	hadPrimary time.Time // see Result.WithoutPrimary
	allChecked time.Time // see Result.Unchecked
	silentAt   time.Time // when the active location's gateways were last heard by any node
}

func (e *Election) readChecks(p *profile) {
	var primaries, passing, replicas, checked Locations
	for _, m := range e.members {
		if theirs := e.profileAt(m.ID, p).Checks; e.present(m.ID) {
			primaries, checked = primaries.union(theirs.Primary), checked.union(theirs.Primary).union(theirs.Replica)
			if replicas = replicas.union(theirs.Replica); e.heardWithin(m.ID, minSilence) {
				passing = passing.union(theirs.Primary.minus(theirs.Unchecked))
			}
		}
	}
	d, here := &p.database, e.self.Location
	if replicas = replicas.minus(primaries); passing != d.passing {
		d.passingSince, d.replicasSince = e.now, e.now
	} else if replicas != d.replicas {
		d.replicasSince = e.now
	}
	d.primaries, d.passing, d.replicas, d.checked = primaries, passing, replicas, checked
	d.demoted = p.Replica.Has(here) || d.demoted && !p.Primary.Has(here)
	if d.silentAt.IsZero() || !e.isSilent(p.effective.Location) {
		d.silentAt = e.now
	}
}

// followPrimary takes the place of the leader's moves for a profile with primaryCheck. Any node may act.
func (e *Election) followPrimary(p *profile) {
	// Nodes that see different results must not outbid each other without a pause.
	if !e.settled || !e.state.exists() || e.byMajority && !e.leased() || e.now.Sub(p.claimedSince) < time.Second {
		return
	}
	r, d := p.effective, &p.database
	claim := Claim{Locations: LocationsOf(r.Location), Deposed: r.Deposed, ByDatabase: true}
	switch to := e.nextPrimary(p); {
	case to != "":
		if claim.Locations = LocationsOf(to); !d.replicas.Has(r.Location) {
			claim.Deposed = claim.Deposed.with(r.Location)
		}
		p.Current = p.Current || to == e.self.Location
	case r.isNew() && d.passing.only() == "" && d.passing != "":
		claim.Locations = d.passing
	case !d.passing.Has(r.Location):
		return
	default:
		if claim.Deposed = e.staleLocations(p); claim.Deposed == r.Deposed {
			return
		}
	}
	e.claim(p, claim)
}

// staleLocations returns the deposed locations while the active one passes its check.
func (e *Election) staleLocations(p *profile) Locations {
	r, d := p.effective, &p.database
	stale := r.Deposed
	if e.now.Sub(d.passingSince) >= rivalTime {
		stale = stale.union(d.passing.without(r.Location))
	}
	if e.now.Sub(d.replicasSince) >= replicaTime {
		stale = stale.minus(d.replicas)
	}
	return stale
}

// nextPrimary returns the location that may take over now, or "".
func (e *Election) nextPrimary(p *profile) routing.LocationName {
	r, d := p.effective, &p.database
	if r.Location == "" {
		return e.firstPrimary(p)
	}
	to := d.passing.without(r.Location).minus(r.Deposed).only()
	if s := r.Switchover; s.To != r.Location && d.passing.Has(s.To) {
		if to = s.To; !e.ready(p, to) {
			return ""
		} else if s.Drained && !s.Paused { // the operator has settled a split
			return to
		}
	}
	unreachable := p.view.HasGatewaysIn(r.Location) && !e.inContact(r.Location)
	mayServe := e.now.Sub(d.silentAt) < stopTime || e.needsOperator(p)
	if d.primaries.Has(r.Location) || unreachable && mayServe {
		return ""
	}
	return to
}

// needsOperator returns Result.NeedsOperator.
func (e *Election) needsOperator(p *profile) bool { return e.byMajority && !p.effective.Fenced }

// firstPrimary is nextPrimary for a profile without an active location.
func (e *Election) firstPrimary(p *profile) routing.LocationName {
	d := &p.database
	to := d.primaries.only()
	others := p.view.locations().without(to)
	settled := others.minus(d.checked) == "" || e.now.Sub(p.began) >= Lease
	if p.effective.undecided() {
		settled = others.minus(d.replicas) == "" && e.now.Sub(d.replicasSince) >= replicaTime
	}
	if !settled || !p.Current && p.view.hasGateways() {
		return ""
	}
	return to
}

// mayServeAsPrimary reports whether this gateway of the active location may open. A check that gets no
// proper reply does not stop it, unless another location may take over.
func (e *Election) mayServeAsPrimary(p *profile) bool {
	if p.Primary.Has(e.self.Location) {
		return true
	}
	for _, name := range p.view.locations().without(e.self.Location).minus(p.effective.Deposed).List() {
		at := routing.LocationName(name)
		responds := e.anyMember(func(m Member) bool { return m.Location == at && e.responds(m.ID) })
		if !responds || p.database.primaries.Has(at) {
			return false
		}
	}
	return !p.database.demoted
}

// unchecked returns Result.Unchecked.
func (e *Election) unchecked(p *profile) (all Locations) {
	for _, m := range e.members {
		if m.Location != e.self.Location && e.present(m.ID) && e.profileAt(m.ID, p).Unchecked.Has(m.Location) {
			all = all.with(m.Location)
		}
	}
	if all == "" {
		p.database.allChecked = e.now
	}
	if e.now.Sub(latest(p.database.allChecked, p.began)) < replicaTime {
		return ""
	}
	return all
}
