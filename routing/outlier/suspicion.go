package outlier

import (
	"cmp"
	"slices"
)

const (
	// minStrikes is the number of bad samples needed, so that a brief interruption moves nothing.
	minStrikes = 3
	// idleRequests is the number of recent requests below which the other peers are no reference.
	idleRequests = 30
)

// suspicion collects the samples since a peer began to look worse.
type suspicion struct {
	strikes  int
	evidence Ratio
}

// suspicions holds one suspicion for each of symptoms.
type suspicions [symptomCount]suspicion

// suspected reports whether the peer has become worse, and so far alone.
func (p *peer) suspected() bool {
	for i, cause := range symptoms() {
		if p.suspicions[i].strikes > 0 && p.worsened(cause, minBad) {
			return true
		}
	}
	return false
}

// examine starts a move if the peer has become worse and the others have not.
func (d *Detector) examine(p *peer) {
	if p.Phase == Undone && !d.now.Before(p.pausedUntil) {
		p.enter(State{}, d.now)
	}
	if p.Phase == Normal && d.now.Sub(p.changed) > maxPause {
		p.relapses, p.undone, p.strains = 0, 0, 0
	}
	for i, cause := range symptoms() {
		s := &p.suspicions[i]
		// Errors are tested separately only where the varying number of stalled requests would hide them.
		if cause == serverErrors && !d.expectsStalls(p) || cause != Slow && d.failsLikeOthers(p) {
			*s = suspicion{}
		} else if d.isWorse(p, s, cause) && p.hasNewEvidence(i) && !d.displacementExplains(p, cause) && d.mayMove() {
			d.begin(p, d.evidence(p, s, cause))
			return
		}
	}
}

// evidence returns the measurements behind a confirmed suspicion.
func (d *Detector) evidence(p *peer, s *suspicion, symptom Cause) State {
	state := State{
		Cause: symptom, Own: s.evidence.higher(p.own[short].ratio(symptom)),
		Past: p.past.usual(symptom), Others: d.othersRatio(p, symptom),
	}
	if symptom == serverErrors {
		state.Cause, state.WithoutStalls = Errors, true
	}
	return state
}

// hasNewEvidence reports whether the peer is worse than when its last move ended, if that was recent.
func (p *peer) hasNewEvidence(i int) bool {
	cause := symptoms()[i]
	return !p.seen.Before(p.pausedUntil) || p.own[short].ratio(cause).exceeds(p.tolerated[i], cause)
}

// isWorse updates a suspicion, and reports whether it is confirmed.
func (d *Detector) isWorse(p *peer, s *suspicion, cause Cause) bool {
	var others Ratio
	own, now := p.excess(&p.own[short], cause), p.excess(&p.latest, cause)
	if max(own.Rate(), now.Rate()) >= cause.minGap() {
		others = d.reference(p, short, cause)
	}
	s.evidence = s.evidence.plus(p.latest.ratio(cause))
	// The first and the last second of a brief interruption have only a part of its failures.
	lasts := now.Rate() >= max(cause.minGap(), own.Rate()/3)
	if lasts && p.Failing && d.tested && p.worsened(cause, minBad) && d.restIsIdle() {
		return true
	}
	if !lasts || !now.exceeds(others, cause) {
		if !own.exceeds(others, cause) {
			*s = suspicion{}
		}
		return false
	}
	if s.strikes++; s.strikes < d.strikesNeeded(p) || !own.exceeds(others, cause) || !p.worsened(cause, minBad) {
		return false
	}
	return standsOut(own, others) || standsOut(p.excess(&p.own[long], cause), d.reference(p, long, cause))
}

// strikesNeeded returns more than minStrikes if another peer has begun to fail too. A cause that all
// peers share does not show in each of them in the same second.
func (d *Detector) strikesNeeded(p *peer) int {
	if slices.ContainsFunc(d.peers, func(o *peer) bool { return o != p && !o.Moves() && o.hasNewErrors() }) {
		return 2 * minStrikes
	}
	return minStrikes
}

// standsOut reports whether a peer's excess is significantly above that of the others.
func standsOut(own, others Ratio) bool {
	return own.Bad >= minBad && others.Of >= minReference && own.exceeds(others, Errors) && own.differs(others, certain)
}

// failsLikeOthers reports whether all other peers that have requests have errors, and about as many.
func (d *Detector) failsLikeOthers(p *peer) (alike bool) {
	for _, o := range d.peers {
		if o == p || o.Moves() || o.own[long].count() < minReference {
			continue
		}
		if o.own[long].ratio(serverErrors).Bad < fewBad {
			return false
		}
		for window := range p.own {
			worse := func(measure Cause) bool {
				own, theirs := p.own[window].ratio(measure), o.own[window].ratio(measure)
				return own.rose(theirs, Errors) && own.differs(theirs, evident)
			}
			if worse(Errors) || p.past.oftenStalls() && worse(serverErrors) {
				return false
			}
		}
		alike = true
	}
	return alike
}

// reference returns the excess of the better half of the other peers, so that two failing
// peers do not hide each other.
func (d *Detector) reference(p *peer, window int, cause Cause) (sum Ratio) {
	var others []Ratio
	var total float64
	for _, o := range d.peers {
		if o != p && o.Phase != Avoided {
			r := o.excess(&o.own[window], cause)
			others, total = append(others, r), total+r.Of
		}
	}
	slices.SortFunc(others, func(a, b Ratio) int { return cmp.Compare(a.Rate(), b.Rate()) })
	for i, r := range others {
		if 2*i < len(others) || 3*sum.Of < total || !r.exceeds(sum, cause) {
			sum = sum.plus(r)
		}
	}
	return sum
}

// othersRatio returns the recent requests of the peers that have not become worse, for display.
func (d *Detector) othersRatio(p *peer, cause Cause) (sum Ratio) {
	for _, o := range d.peers {
		if o != p && !o.Moves() && !o.worsened(cause, fewBad) {
			sum = sum.plus(o.own[short].ratio(cause))
		}
	}
	return sum
}

// restIsIdle reports whether there are peers that are neither failing nor avoided, and they have
// too few requests for a comparison.
func (d *Detector) restIsIdle() bool {
	var rest Ratio
	found := false
	for _, p := range d.peers {
		if !p.Failing && p.Phase != Avoided {
			rest, found = rest.plus(p.excess(&p.own[long], Errors)), true
		}
	}
	return found && rest.Of < idleRequests && rest.Bad < negligible
}

// mayMove reports whether the requests of one more peer may move. That applies to at most half of
// the peers, rounded up, and never to the last one.
func (d *Detector) mayMove() bool {
	n := len(d.peers)
	if d.moving() >= min(n-1, (n+1)/2) {
		return false
	}
	// Without a trial, the effect of one move has to be seen before the next.
	return d.delay == 0 || !slices.ContainsFunc(d.peers, func(p *peer) bool {
		return p.Phase == Avoided && d.now.Sub(p.left) < d.delay+shortSpan
	})
}
