package outlier

import (
	"slices"
	"time"

	"meridian/internal/backoff"
)

const (
	// strainStrikes is the number of bad samples of a destination that limit a move.
	strainStrikes = 2
	// A destination that has coped with its share for copingTime, and is then only slow, needs
	// slowStrikes. A pause of the process would otherwise send requests back to a failing peer.
	copingTime  = 5 * time.Second
	slowStrikes = 4
	// floorTime is how long a move stays limited. It doubles each time.
	floorTime    = time.Minute
	maxFloorTime = 15 * time.Minute
)

// destination is what a move knows about another peer.
type destination struct {
	excluded bool
	suspect  bool     // it is excluded only because it was worse than usual when the move began
	before   [4]Ratio // its results when the move began, for each of strainMeasures
	strikes  int
}

// strainMeasures lists the ways in which a move can harm a destination's own clients. That includes
// rejections, because an overloaded server may respond with 429. The narrower measures keep the usual
// rejections and long polls from hiding a change.
func strainMeasures() [4]Cause { return [...]Cause{serverErrors, refused, unsuccessful, Slow} }

// Excluded lists the peers that must not get the requests that move away from a peer.
func (d *Detector) Excluded(name string) (names []string) {
	p := d.find(name)
	if p == nil || !p.Moves() {
		return nil
	}
	for _, o := range d.peers {
		if to := p.destinations[o.name]; to != nil && to.excluded {
			names = append(names, o.name)
		}
	}
	return names
}

// chooseDestinations excludes the peers that have become worse too. If that would leave none, those
// that are clearly better than p remain. It reports whether there is a destination.
func (d *Detector) chooseDestinations(p *peer, cause Cause) bool {
	p.destinations = map[string]*destination{}
	for _, o := range d.peers {
		if o != p {
			to := p.destination(o)
			to.excluded, to.suspect = o.looksWorse(), o.looksWorse()
		}
	}
	if !d.hasDestination(p) {
		own := p.excess(&p.own[short], cause)
		for _, o := range d.peers {
			theirs := o.excess(&o.own[short], cause).higher(o.excess(&o.own[short], unsuccessful))
			if o != p && own.exceeds(theirs, cause) {
				to := p.destination(o)
				to.excluded, to.suspect = false, false
			}
		}
	}
	return d.hasDestination(p)
}

func (p *peer) looksWorse() bool { return p.worsened(unsuccessful, fewBad) || p.worsened(Slow, fewBad) }

// reviseDestinations admits the peers that have recovered since the move began, and chooses again if no
// destination is left. It reports whether it has changed the phase.
func (d *Detector) reviseDestinations(p *peer) bool {
	for _, o := range d.peers {
		works := o.own[short].count() >= minReference && !o.Moves() && !o.Failing
		if o != p && p.destination(o).suspect && works && !o.looksWorse() {
			delete(p.destinations, o.name)
		}
	}
	switch {
	case d.hasDestination(p):
		return false
	case !d.chooseDestinations(p, p.Cause):
		p.enter(State{}, d.now)
	case d.tested:
		p.startTrial(p.State, d.now)
	default:
		return false
	}
	return true
}

func (d *Detector) hasDestination(p *peer) bool {
	return slices.ContainsFunc(d.peers, func(o *peer) bool { return o != p && !o.Moves() && !p.destination(o).excluded })
}

// destination returns the record of another peer, which begins with the first call.
func (p *peer) destination(o *peer) *destination {
	to := p.destinations[o.name]
	if to != nil {
		return to
	}
	to = &destination{}
	for i, measure := range strainMeasures() {
		to.before[i] = o.past.usual(measure)
		if recent := o.own[short].ratio(measure); o.worsened(measure, fewBad) || !o.past.known() {
			to.before[i] = to.before[i].higher(recent).higher(o.own[long].ratio(measure))
		}
	}
	if p.destinations == nil {
		p.destinations = map[string]*destination{}
	}
	p.destinations[o.name] = to
	return to
}

// receivers lists the peers that may have got requests of p lately.
func (d *Detector) receivers(p *peer) (out []*peer) {
	for _, o := range d.peers {
		if o != p && !p.destination(o).excluded && (d.delay > 0 || o.received.count() >= negligible) {
			out = append(out, o)
		}
	}
	return out
}

// tryNext replaces the destination at which the moved requests did worst, or else undoes the move.
func (d *Detector) tryNext(p *peer) {
	var worst *peer
	badness := func(o *peer) float64 { return o.received.ratio(unsuccessful).Bad + o.received.ratio(Slow).Bad }
	for _, o := range d.receivers(p) {
		if worst == nil || badness(o) > badness(worst) {
			worst = o
		}
	}
	a := d.arms(p)
	unconfirmed := p.Phase == Comparing && !p.confirms(a)
	if worst == nil || p.recovered() || unconfirmed || slowByNature(a, worst) || !d.replace(p, worst) {
		d.undo(p)
	}
}

// slowByNature reports whether requests are as slow at a peer that is known to work, as long polls are.
// Nothing fails then, so another trial is not worth moving more requests.
func slowByNature(trial arms, at *peer) bool {
	failed := trial.stayed.Failed + trial.moved.Failed
	return trial.moved.Bad > 0 && failed < trial.moved.Bad/2 &&
		at.own[short].count() >= minReference && !at.worsened(Errors, fewBad) && !at.worsened(Slow, fewBad)
}

// replace starts a trial without a destination, and reports whether another one is left.
func (d *Detector) replace(p, o *peer) bool {
	to := p.destination(o)
	if to.excluded = true; !d.hasDestination(p) {
		to.excluded = false
		return false
	}
	p.startTrial(p.State, d.now.Add(settleTime)) // requests still reach the old destination meanwhile
	return true
}

// protectDestinations takes requests away from a destination whose own clients fare worse than before
// the move. It reports whether it has changed the move.
func (d *Detector) protectDestinations(p *peer) bool {
	for _, o := range d.receivers(p) {
		if !d.strains(p, o) {
			continue
		}
		if d.delay == 0 {
			o.suspicions = suspicions{} // it is not blamed for the requests that it received
		}
		switch {
		case d.tested && d.replace(p, o):
		case !d.tested, p.Phase == Comparing, p.Stage >= stageCount-1:
			p.Strained = true
			d.undo(p)
		default:
			p.enterStage(max(p.Stage+1, LoadedStage), d.now)
			p.floor, p.floorUntil = p.Stage, d.now.Add(backoff.Delay(floorTime, maxFloorTime, p.strains))
			p.Strained, p.Returning = true, false
			p.strains++
			p.relievedAt = d.now
		}
		p.destination(o).strikes = 0
		return true
	}
	return false
}

// mayStrain reports whether a destination has just had a bad sample, so that the move should not grow yet.
func (p *peer) mayStrain() bool { return p.seen.Equal(p.struckAt) }

// strains reports whether a destination's own requests have become worse since p's began to move.
func (d *Detector) strains(p, o *peer) bool {
	to := p.destination(o)
	if d.now.Sub(p.relievedAt) <= settleTime {
		return false
	}
	striking, significant := false, false
	for i, measure := range strainMeasures() {
		needed := strainStrikes
		if measure == Slow && d.now.Sub(p.changed) > copingTime+d.delay {
			needed = slowStrikes
		}
		before, recent := d.withDisplaced(o, to.before[i], measure), o.own[short].ratio(measure)
		if o.latest.ratio(measure).rose(before, measure) {
			striking = true
			worse := recent.Bad >= fewBad && recent.rose(before, measure) && recent.changed(before)
			significant = significant || worse && to.strikes+1 >= needed
		}
	}
	if striking {
		to.strikes, p.struckAt = to.strikes+1, d.now
	} else if o.latest.count() > 0 {
		to.strikes = max(0, to.strikes-1)
	}
	return significant
}
