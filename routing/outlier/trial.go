package outlier

import (
	"math"
	"time"

	"meridian/internal/backoff"
)

const (
	// A trial moves about trialRate requests a second, within these shares.
	trialRate = 4
	minTrial  = 0.02
	maxTrial  = 0.25
	// A trial ends without a result after maxTrialTime, or when maxTrialBad of the moved requests
	// would have been bad if they had stayed.
	maxTrialTime = 2 * time.Minute
	maxTrialBad  = 20
	// settleTime is how long samples still describe the previous share.
	settleTime = 2 * time.Second
	// relapseTime is how long after a full return a new failure counts as a relapse.
	relapseTime = 20 * time.Second

	// After a move has been undone, only new evidence starts another for a while. The pause doubles
	// each time, and is shorter if the move had helped at first.
	pause      = 2 * time.Minute
	shortPause = 30 * time.Second
	maxPause   = time.Hour
)

// begin starts a move, given the evidence.
func (d *Detector) begin(p *peer, s State) {
	relapsed := d.now.Sub(p.returned) < relapseTime+d.delay
	if !d.chooseDestinations(p, s.Cause) {
		return
	}
	p.moved, p.trial, p.left = history{}, trial{}, d.now
	switch s.Phase = Avoided; {
	case relapsed && s.Cause == Errors: // it may have lost only part of its capacity
		s.Stage, s.Helps = stageCount, d.tested
		p.enter(s, d.now)
		p.stepDown(d.now)
	case d.tested:
		p.startTrial(s, d.now)
	default:
		p.enter(s, d.now)
		p.warmAt = d.now.Add(coldTime)
	}
	d.retryMoves()
}

func (p *peer) startTrial(evidence State, now time.Time) {
	rate := (p.own[short].count() + p.moved[short].count()) / shortSpan.Seconds()
	p.enter(State{
		Phase: Comparing, Trial: min(max(trialRate/max(rate, 1), minTrial), maxTrial),
		Cause: evidence.Cause, WithoutStalls: evidence.WithoutStalls,
		Own: evidence.Own, Past: evidence.Past, Others: evidence.Others,
	}, now)
	p.trial, p.floorUntil = trial{}, time.Time{}
}

// trial holds the requests since the first one moved to the present destinations, for as long as the
// move grows.
type trial struct {
	began         time.Time
	stayed, moved Sample
	overdue       float64 // of the moved requests, at present
}

// measureTrial adds the latest samples to the trial, and to the evidence of a recovery.
func (p *peer) measureTrial(moved *Sample, now time.Time) {
	if t := &p.trial; p.Phase == Comparing && now.After(p.changed) || p.growing {
		if *moved != (Sample{}) {
			t.overdue = moved.Overdue
		}
		if t.moved.count() == 0 {
			t.began = now
		}
		if t.moved.addNew(moved, now.Sub(t.began)); t.moved.count() > 0 {
			t.stayed.addBegun(&p.latest, now.Sub(t.began))
		}
	}
	// The rate that raised the suspicion is probably too high, so the test uses half of its rise.
	usual := min(max(p.Past.Rate(), 0.01), 0.9)
	faulty := max((p.Own.Rate()+usual)/2, usual+0.02)
	latest := p.latest.ratio(p.symptom())
	step := max(0, latest.Of-latest.Bad)*math.Log((1-usual)/(1-faulty)) - latest.Bad*math.Log(faulty/usual)
	p.recovery = min(max(p.recovery+min(step, likely-1), 0), evident)
}

// recovered reports whether the peer's latest requests show that the cause is gone.
func (p *peer) recovered() bool { return p.recovery >= likely }

// arms holds the two sides of a comparison, without the group of clients that fails most at the peer.
type arms struct {
	stayed, moved Counts
	usual         Ratio // see usualFailures
	usualRefusals Ratio
	usualStalls   Ratio
	withoutStalls bool // see State.WithoutStalls
	// usualRedirects is the share of requests that are redirected when all is well.
	usualRedirects float64
}

func (d *Detector) arms(p *peer) arms {
	culprit := p.trial.stayed.culprit(p.symptom())
	past := p.past.sum.without(noGroup)
	return arms{
		stayed: p.trial.stayed.without(culprit), moved: p.trial.moved.without(culprit),
		usual: d.usualFailures(p), usualRefusals: p.past.usual(refused),
		usualStalls:   d.expected(p, Errors),
		withoutStalls: p.WithoutStalls, usualRedirects: Ratio{past.Redirected, past.Requests}.Rate(),
	}
}

// gain returns how much lower a rate is among the moved requests.
func (a arms) gain(cause Cause) float64 {
	return a.stayed.ratio(cause).Rate() - a.moved.ratio(cause).Rate()
}

// keepsGain reports whether the moved requests succeed more often, or as often as usual. That is not so
// if errors have merely turned into stalls, 4xx responses or redirects.
func (a arms) keepsGain() bool {
	part := (1 - a.usualRedirects) / 3
	if a.withoutStalls {
		return !a.hangs(likely) && a.gain(Errors) >= 0 && a.gain(refused) >= max(0, a.gain(serverErrors)*part)
	}
	usual := a.usual.higher(Ratio{1, 100})
	return a.gain(unsuccessful) >= max(0, a.gain(Errors)*part) ||
		a.gain(Errors) < Errors.minGap() && a.moved.ratio(unsuccessful).surplus(usual) < 1
}

// mostlyWaits reports whether the bad requests are slow or stalled rather than failed. Such requests are
// often normal, so chance has many more opportunities to look like a result.
func (a arms) mostlyWaits() bool { return a.stayed.Failed < a.stayed.Bad/2 }

// exhausted reports whether both sides have so many requests that a real difference would be clear.
// When a result is being repeated, half of the expected difference gets three times as many.
func (p *peer) exhausted(a arms) bool {
	limit := float64(maxTrialBad)
	if p.growing && a.gain(p.symptom()) >= (p.Own.Rate()-p.Past.Rate())/2 {
		limit *= 3
	}
	return min(a.stayed.Requests, a.moved.Requests)*p.Own.beyond(p.Past).Rate() >= limit
}

// judgeTrial ends a trial once its result is clear.
func (d *Detector) judgeTrial(p *peer) {
	a, age := d.arms(p), d.now.Sub(p.changed)
	d.noteMoved(p, a.moved)
	// A request takes a while to count as slow, but counts as fast immediately.
	ripe := age >= settleTime+min(p.past.slowAfter, settleTime)
	switch {
	case p.recovered():
		p.enter(State{}, d.now)
	case ripe && p.doesBetter(a) && !p.mayStrain():
		p.avoid(a, d.now)
	case age > settleTime && p.doesNoBetter(a), ripe && p.exhausted(a) && !p.doesBetter(a), age >= maxTrialTime:
		d.tryNext(p)
	}
}

// noteMoved records the results of the moved requests as evidence.
func (d *Detector) noteMoved(p *peer, moved Counts) {
	p.Moved, p.TurnedAway = moved.ratio(p.symptom()), Ratio{}
	if away := moved.turnedAway(); away.surplus(d.usualFailures(p)) >= 1 {
		p.TurnedAway = away
	}
}

// doesBetter reports whether the moved requests are clearly better than those that stayed.
func (p *peer) doesBetter(a arms) bool {
	const minMoved = 4
	threshold := float64(likely)
	if a.mostlyWaits() {
		threshold = evident
	}
	a.moved.Stalled += p.trial.overdue
	stayed, moved := a.stayed.ratio(p.symptom()), a.moved.ratio(p.symptom())
	return moved.Of >= minMoved && stayed.beyond(p.Past).exceeds(moved.beyond(p.Past), p.symptom()) &&
		stayed.differs(moved, threshold) && a.keepsGain() && p.confirms(a)
}

// confirms reports whether the requests that stayed are still clearly worse than in the past. The share
// of requests that wait varies, so chance may have raised the suspicion, and a peer that has always been
// faster would then take them.
func (p *peer) confirms(a arms) bool {
	const oddsRatio = 2.5
	return !a.mostlyWaits() || a.stayed.ratio(p.symptom()).above(p.Past, Errors.minGap(), oddsRatio)
}

// doesNoBetter reports whether the symptom has moved with the requests, or they fail in another way.
func (p *peer) doesNoBetter(a arms) bool {
	need := float64(fewBad)
	// Stalls may be only the longest of a new kind of slow request. Those are more frequent, so they tell sooner.
	if a.mostlyWaits() && p.own[short].Abandoned < negligible && a.followed(Slow, p.past.usual(Slow), fewBad) {
		need = 1
	}
	alike := a.moved.ratio(p.symptom()).Bad >= minBad && a.gain(p.symptom()) < (p.Own.Rate()-p.Past.Rate())/4
	return a.followed(p.symptom(), p.Past, need) || alike || !a.keepsGain() && a.failsOtherwise()
}

// followed reports whether the moved requests show at least half of a rise, with need more bad ones than is usual.
func (a arms) followed(cause Cause, past Ratio, need float64) bool {
	stayed, moved := a.stayed.ratio(cause), a.moved.ratio(cause)
	return moved.beyond(past).Rate() >= stayed.beyond(past).Rate()/2 &&
		moved.Bad-min(2*past.Rate(), (1+past.Rate())/2)*moved.Of >= need
}

// failsOtherwise reports whether several more of the moved requests are unsuccessful than is usual.
func (a arms) failsOtherwise() bool {
	if a.withoutStalls {
		return a.moved.ratio(refused).surplus(a.usualRefusals) >= fewBad || a.hangs(evident)
	}
	return a.moved.ratio(unsuccessful).surplus(a.usual) >= fewBad
}

// hangs reports whether significantly more of the moved requests stall than is usual.
func (a arms) hangs(threshold float64) bool {
	stalled := Ratio{a.moved.Stalled, a.moved.Requests}
	return stalled.rose(a.usualStalls, Errors) && stalled.differs(a.usualStalls, threshold)
}

// usualFailures returns how many of the peer's requests are unsuccessful when all is well. If its past
// is not known, the rejections that it has seen lately stand in.
func (d *Detector) usualFailures(p *peer) Ratio {
	if p.past.known() {
		return p.past.usual(unsuccessful)
	}
	usual := p.own[long].without(noGroup).turnedAway()
	for _, o := range d.peers {
		usual = usual.higher(o.past.usual(unsuccessful))
	}
	return usual
}

// undo gives a peer all its requests back, and pauses its moves.
func (d *Detector) undo(p *peer) {
	s, first := p.State, pause
	if s.Helps {
		first = shortPause
	}
	s.Phase, s.Stage, s.Trial, s.Persists, s.Returning = Undone, 0, 0, false, false
	p.pauseMoves(d.now.Add(backoff.Delay(first, maxPause, p.undone)))
	p.enter(s, d.now)
	p.undone++
}

// pauseMoves accepts the peer's present state until some time.
func (p *peer) pauseMoves(until time.Time) {
	p.pausedUntil = until
	for i, cause := range symptoms() {
		if p.tolerated[i] = p.own[short].ratio(cause); cause == p.symptom() {
			p.tolerated[i] = p.tolerated[i].higher(p.Own)
		}
	}
}

// retryMoves ends the pause of moves that had helped before they were undone. It is called when
// another peer is suspected, because that peer's own failure explains why they stopped helping.
func (d *Detector) retryMoves() {
	for _, p := range d.peers {
		if p.Phase == Undone && p.Helps {
			p.pausedUntil = d.now
		}
	}
}
