package outlier

import (
	"cmp"
	"time"

	"meridian/internal/backoff"
)

const (
	// growTime is how long a destination has to cope with one share before it gets the next.
	growTime = 3 * time.Second
	// stageTime is the minimum duration of a stage on the way back. It doubles with each relapse.
	stageTime    = 5 * time.Second
	maxStageTime = 5 * time.Minute
	// quietTime ends a stage that gets too few requests to be judged.
	quietTime = 30 * time.Second

	// A slow peer may only have a cold cache, which a trickle never fills. Once its move has lasted for
	// coldTime, it therefore gets the shares from warmStage upwards, each for up to warmTime. Unless its
	// rate of slow requests has fallen by minWarming then, it starts again with twice the coldTime.
	coldTime    = 20 * time.Second
	maxColdTime = 5 * time.Minute
	warmStage   = 3
	warmTime    = 15 * time.Second
	minWarming  = 0.1
)

// LoadedStage is the first stage at which a peer gets enough requests to be overloaded.
const LoadedStage = 2

// avoid lets a move grow after a successful trial.
func (p *peer) avoid(a arms, now time.Time) {
	s := p.State
	s.Own = s.Own.higher(a.stayed.ratio(s.symptom()))
	s.Phase, s.Stage, s.Trial, s.Helps = Avoided, stageCount-1, 0, true
	if p.Trial >= maxTrial { // the highest stage would hardly move more
		s.Stage--
	}
	p.enter(s, now)
	p.moved = history{p.trial.moved, p.trial.moved}
	if a.mostlyWaits() {
		p.trial = trial{} // the result has to be repeated before the move grows further
	}
	p.growing, p.warmAt = true, p.left.Add(backoff.Delay(coldTime, maxColdTime, p.relapses))
}

// review moves an avoided peer between the stages, or ends the move.
func (d *Detector) review(p *peer) {
	age := d.now.Sub(p.changed) - d.delay
	p.Strained = d.now.Before(p.floorUntil)
	switch {
	case d.tested && d.stoppedHelping(p):
		d.tryNext(p)
	case p.growing && (p.recovered() || p.Stage <= d.floor(p)):
		p.growing = false
	case p.growing:
		d.reviewGrowing(p, age)
	case age <= settleTime:
	case d.failsStage(p):
		if p.stepDown(d.now); p.Stage < d.floor(p) {
			p.Stage++
		}
	case p.Cause == Slow:
		d.reviewSlow(p, age)
	case p.passesStage(age):
		p.stepUp(d.now)
	}
}

// reviewGrowing continues the trial at larger shares.
func (d *Detector) reviewGrowing(p *peer, age time.Duration) {
	switch a := d.arms(p); {
	case age < growTime, p.mayStrain():
	case p.doesBetter(a):
		d.grow(p)
	case p.doesNoBetter(a), p.exhausted(a) && a.mostlyWaits():
		d.tryNext(p)
	case age >= quietTime:
		p.growing = false
	}
}

// grow moves more requests. It skips the stage above the trickle, which makes little difference.
func (d *Detector) grow(p *peer) {
	next := p.Stage - 1
	if next < LoadedStage {
		next = 0
	}
	p.enterStage(max(next, d.floor(p)), d.now)
	p.growing = true
}

// floor returns the lowest stage that the peer may have. The more of the moved requests are
// unsuccessful, the more requests stay, so that a recovery ends the move promptly.
func (d *Detector) floor(p *peer) (stage int) {
	if p.Strained {
		stage = p.floor
	}
	for cost := d.cost(p); stage < stageCount-1 && stageAt(stage+1).share <= cost/2; {
		stage++
	}
	return stage
}

// cost returns by how much the rate of unsuccessful moved requests is significantly above the usual one.
func (d *Detector) cost(p *peer) float64 {
	const minCost = 0.01
	rise := func(window int, measure Cause, usual Ratio, oddsRatio float64) float64 {
		moved := p.moved[window].ratio(measure)
		if moved.Bad < fewBad || !moved.above(usual, minCost, oddsRatio) || !moved.changed(usual) {
			return 0
		}
		return moved.Rate() - usual.Rate()
	}
	usual := d.usualFailures(p).higher(d.expected(p, unsuccessful))
	if !d.expectsStalls(p) {
		return cmp.Or(rise(short, unsuccessful, usual, 2), rise(long, unsuccessful, usual, 2))
	}
	// The share of stalled requests varies from second to second, and can hide refused ones.
	refusals := d.expected(p, refused)
	return cmp.Or(
		rise(short, unsuccessful, usual, minOddsRatio), rise(short, refused, refusals, 2),
		rise(long, unsuccessful, usual, 2), rise(long, refused, refusals, 2),
	)
}

// stoppedHelping reports whether the moved requests do unusually badly, and no better than those that stay.
func (d *Detector) stoppedHelping(p *peer) bool {
	const minStayed = 4
	moved := &p.moved[short]
	d.noteMoved(p, moved.without(moved.culprit(p.symptom())))
	if p.Cause == Slow && p.Moved.Bad >= minBad && !p.Own.above(p.Moved, Slow.minGap()/2, 2) {
		return true
	}
	stayed := p.inStage.ratio(unsuccessful)
	if stayed.Of < minStayed {
		stayed = p.own[short].ratio(unsuccessful).higher(p.own[long].ratio(unsuccessful))
	}
	failed := moved.ratio(unsuccessful)
	return d.cost(p) > 0 && failed.Bad >= 1 && failed.Rate() >= 0.9*stayed.Rate() && stayed.Of >= minStayed
}

// failsStage reports whether the requests of the present stage do worse than they did in the past, and
// than those that move.
func (d *Detector) failsStage(p *peer) bool {
	fails := func(measure Cause, usual Ratio, threshold float64) bool {
		own, reference := p.inStage.ratio(measure), usual.higher(p.moved[long].ratio(measure))
		enough := own.Of >= stageAt(p.Stage).requests
		significant := measure == serverErrors || reference.Of == 0 || own.differs(reference, threshold)
		return own.rose(reference, Errors) && significant &&
			(own.Bad > float64(min(p.Stage, 2))+reference.Rate()*own.Of || enough && own.exceeds(reference, Errors))
	}
	// A few stalled or rejected requests are often normal, and must not keep the peer avoided.
	return fails(serverErrors, p.past.usual(serverErrors), 0) || fails(Errors, p.past.usual(Errors), plausible) ||
		d.tested && fails(unsuccessful, d.usualFailures(p), likely)
}

// passesStage reports whether the peer has had its present share for long enough.
func (p *peer) passesStage(age time.Duration) bool {
	own := p.inStage.ratio(Errors)
	if succeeded := own.Of - own.Bad - p.latest.Overdue; succeeded >= stageAt(p.Stage).requests {
		return age >= max(stageTime, p.wait)
	}
	if p.excess(&p.inStage, Errors).Rate() >= Errors.minGap() {
		age = min(age, p.seen.Sub(p.failedAt))
	}
	return age >= max(quietTime, p.wait) && p.latest.Overdue < 1
}

// reviewSlow is review for a peer whose requests succeed, but were slow.
func (d *Detector) reviewSlow(p *peer, age time.Duration) {
	own := p.inStage.ratio(Slow)
	switch slow := own.rose(p.past.usual(Slow), Slow); {
	case p.Stage < warmStage && !d.now.Before(p.warmAt):
		p.enterStage(warmStage, d.now)
	case !slow:
		if p.passesStage(age) {
			p.stepUp(d.now)
		}
	case p.Stage < warmStage:
	case age >= stageTime && p.Own.differs(own, likely) && own.Rate() <= p.Own.Rate()-minWarming:
		p.stepUp(d.now)
	case age < settleTime+warmTime:
	case p.Stage < stageCount-1:
		p.stepUp(d.now)
	case own.Rate() <= p.Own.Rate()-minWarming:
		p.stepUp(d.now)
	default:
		p.relapses++
		p.warmAt = d.now.Add(backoff.Delay(coldTime, maxColdTime, p.relapses))
		d.grow(p)
	}
}

func (p *peer) enterStage(stage int, now time.Time) {
	s := p.State
	s.Stage, s.Returning = stage, stage > s.Stage
	p.enter(s, now)
}

func (p *peer) stepUp(now time.Time) {
	if p.enterStage(p.Stage+1, now); p.Stage >= stageCount {
		if p.Cause == Slow {
			p.pauseMoves(now.Add(pause))
		}
		p.own, p.returned = history{}, now
		p.enter(State{}, now)
	}
}

// stepDown goes back by only one stage, because the peer may have lost only part of its capacity.
func (p *peer) stepDown(now time.Time) {
	p.enterStage(max(0, p.Stage-1), now)
	if p.Persists = true; p.Stage >= LoadedStage {
		p.relapses++
		p.wait = backoff.Delay(stageTime, maxStageTime, p.relapses)
	}
}
