package outlier

import (
	"cmp"
	"slices"
	"time"
)

// Observation describes a peer that is in service, since the last step.
type Observation struct {
	Name string
	Samples
	Exempt bool // it is measured, but is not compared and keeps its requests
}

// Options changes how one step works.
type Options struct {
	// Hold keeps measuring, but changes no share.
	Hold bool
	// DryRun says that no request follows the decisions. A suspected peer is then Avoided without a trial.
	DryRun bool
	// Delay is how long a new share takes to show in the samples, if clients are moved only
	// through DNS. There is no trial then, because the moved requests cannot be told apart.
	Delay time.Duration
}

// Detector compares a set of peers. Its zero value is ready to use. It is not safe for
// concurrent use.
type Detector struct {
	all   []*peer
	peers []*peer // those that are in service and not exempt

	// These fields describe the latest step.
	now    time.Time
	dryRun bool
	tested bool // moved requests are measured
	delay  time.Duration
}

// peer is the state of one peer.
type peer struct {
	State
	name string
	seen time.Time // when it was last in service
	// latencyWhenLeft is the usual latency of the others at that time, or 0 if it is in service.
	latencyWhenLeft time.Duration

	past         past
	unlearned    Sample // own requests that are not in the past yet
	unlearnedFor time.Duration
	latest       Sample  // its own requests in the latest step
	own, moved   history // its own requests that stayed, and that moved
	received     Sample  // the requests of other peers, over shortSpan
	failingFor   int     // steps
	mostFailed   bool    // at the latest measurement

	// These fields start afresh with each phase and stage.
	changed    time.Time
	failedAt   time.Time // when one of its requests last failed; it may be in an earlier stage
	inStage    Sample    // its own requests
	suspicions suspicions
	growing    bool          // the move is growing after a trial
	wait       time.Duration // minimum time in the stage

	// These fields describe the current move.
	left                 time.Time // when it began
	trial                trial
	recovery             float64 // log-likelihood ratio for the cause being gone
	destinations         map[string]*destination
	floor                int // the lowest stage that the destinations can bear
	floorUntil           time.Time
	struckAt, relievedAt time.Time // when a destination last had a bad sample, and last got fewer requests
	warmAt               time.Time // see coldTime

	// These fields describe earlier moves.
	returned                  time.Time // when it last got all requests back
	pausedUntil               time.Time
	tolerated                 [symptomCount]Ratio // during the pause
	relapses, undone, strains int
}

// Restore continues with what another Detector has decided and returned from SlowAfter.
func (d *Detector) Restore(now time.Time, name string, s State, slowAfter time.Duration) {
	p := &peer{State: s, mostFailed: s.MostlyFails, name: name, seen: now, changed: now, left: now, warmAt: now.Add(coldTime)}
	if p.past.slowAfter = slowAfter; s.Phase == Undone {
		p.pauseMoves(now.Add(shortPause))
	}
	p.growing = s.Phase == Avoided && !s.Returning && !s.Persists && !s.Strained
	d.all = append(slices.DeleteFunc(d.all, func(o *peer) bool { return o.name == name }), p)
}

// State returns the decision about a peer.
func (d *Detector) State(name string) State {
	if p := d.find(name); p != nil {
		return p.State
	}
	return State{}
}

// SlowAfter returns the latency above which a request of a peer is slow, or 0 if it is not known yet.
func (d *Detector) SlowAfter(name string) time.Duration {
	if p := d.find(name); p != nil {
		return p.past.slowAfter
	}
	return 0
}

// ErrorRate returns the share of a peer's requests that failed in the last seconds. It returns 0
// unless the peer is failing and still receives requests.
func (d *Detector) ErrorRate(name string) float64 {
	if p := d.find(name); p != nil && p.Failing {
		if r := p.own[short].ratio(Errors).plus(p.received.ratio(Errors)); r.Of >= negligible {
			return r.Rate()
		}
	}
	return 0
}

func (d *Detector) find(name string) *peer {
	for _, p := range d.all {
		if p.name == name {
			return p
		}
	}
	return nil
}

// Step processes about one second of requests. The moves of peers that are not listed end.
func (d *Detector) Step(now time.Time, seen []Observation, o Options) {
	elapsed, restarts := time.Second, false
	if !d.now.IsZero() {
		// A decision that was never tested must not take effect.
		elapsed, restarts = min(max(now.Sub(d.now), 0), time.Hour), o.DryRun != d.dryRun
	}
	d.now, d.dryRun, d.tested, d.delay = now, o.DryRun, !o.DryRun && o.Delay == 0, o.Delay
	d.observe(seen, elapsed)
	if restarts || d.moving() == len(d.peers) { // or the better peers are gone
		for _, p := range d.peers {
			p.enter(State{}, now)
		}
	}
	if !o.Hold {
		d.decide()
	}
	for _, p := range d.peers {
		d.learn(p, elapsed)
		p.updateMostlyFails()
	}
}

// updateMostlyFails keeps the evidence of a move while the peer gets too few requests for a new measurement.
func (p *peer) updateMostlyFails() {
	if recent := p.own[short].ratio(Errors); recent.Of >= fewBad {
		p.mostFailed = recent.Rate() > 0.5
	}
	p.MostlyFails = p.mostFailed && p.Moves() && !p.Returning
}

func (d *Detector) decide() {
	for _, p := range d.peers {
		switch p.reviseCause(); {
		case !p.Moves(), d.reviseDestinations(p), d.protectDestinations(p):
		case p.Phase == Comparing:
			d.judgeTrial(p)
		default:
			d.review(p)
		}
	}
	for _, p := range d.peers {
		if !p.Moves() {
			d.examine(p)
		}
	}
}

// reviseCause notices that a slow peer has begun to fail. A hang always looks slow at first.
func (p *peer) reviseCause() {
	if !p.Moves() || p.Cause != Slow {
		return
	}
	recent, usual := p.own[short].ratio(Errors), p.past.usual(Errors)
	hangs := recent.Bad >= fewBad && recent.beyond(usual).Rate() >= p.Own.Rate()/3 && recent.changed(usual)
	if hangs || p.worsened(serverErrors, fewBad) {
		p.Cause, p.Own, p.Past = Errors, recent, usual
	}
}

// observe updates the peers. One that is out of service keeps its past for a while.
func (d *Detector) observe(seen []Observation, elapsed time.Duration) {
	const memory = 6 * pastSpan
	latency := d.usualLatency()
	d.peers = d.peers[:0]
	for i := range seen {
		p := d.find(seen[i].Name)
		if p == nil {
			p = &peer{name: seen[i].Name, changed: d.now}
			d.all = append(d.all, p)
		}
		if p.latencyWhenLeft > 0 {
			p.past.followSlowdown(p.latencyWhenLeft, latency)
		}
		p.seen, p.latencyWhenLeft = d.now, 0
		if d.measure(p, &seen[i].Samples, elapsed); seen[i].Exempt {
			p.enter(State{}, d.now)
		} else {
			d.peers = append(d.peers, p)
		}
	}
	for _, p := range d.all {
		if p.seen.Equal(d.now) {
			p.updateFailing(d.expected(p, Errors))
		} else {
			*p = peer{name: p.name, seen: p.seen, past: p.past, latencyWhenLeft: cmp.Or(p.latencyWhenLeft, d.usualLatency())}
		}
	}
	d.all = slices.DeleteFunc(d.all, func(p *peer) bool { return d.now.Sub(p.seen) > memory })
}

// measure adds the latest samples to the peer's sums.
func (d *Detector) measure(p *peer, s *Samples, elapsed time.Duration) {
	p.latest = s.Served
	p.latest.Add(&s.Received, -1)
	p.own.add(&p.latest, elapsed)
	p.moved.add(&s.Moved, elapsed)
	p.received.fade(elapsed, shortSpan)
	p.received.Add(&s.Received, 1)
	if !p.Moves() {
		p.recovery = 0
		return
	}
	p.measureTrial(&s.Moved, d.now)
	if p.Phase == Avoided && d.now.Sub(p.changed) > settleTime+d.delay {
		if p.inStage.addNew(&p.latest, d.now.Sub(p.changed)); p.excess(&p.latest, Errors).Bad > 0 {
			p.failedAt = d.now
		}
	}
}

// updateFailing sets State.Failing, given the share of failed and stalled requests that is to be expected.
func (p *peer) updateFailing(expected Ratio) {
	const errorRate, slowRate = 0.1, 0.9
	above := func(measure Cause, usual Ratio, rate float64) bool {
		if p.Failing {
			rate /= 2
		}
		received := p.received.ratio(measure)
		recent := p.own[short].ratio(measure).plus(received)
		return recent.Rate() >= rate && recent.rose(usual, measure) && p.own[long].ratio(measure).plus(received).Bad >= minBad
	}
	p.failingFor++
	stalls := p.past.known() && above(Errors, expected, errorRate) && p.worsened(Errors, minBad)
	if !stalls && !above(serverErrors, Ratio{}, errorRate) && !above(Slow, Ratio{}, slowRate) {
		p.failingFor = 0
	}
	p.Failing = p.failingFor >= minStrikes
}

func (p *peer) enter(s State, now time.Time) {
	s.Failing = p.Failing
	p.State, p.changed, p.wait, p.growing = s, now, 0, false
	p.inStage, p.suspicions = Sample{}, suspicions{}
}

// moving returns the number of peers whose requests move.
func (d *Detector) moving() (n int) {
	for _, p := range d.peers {
		if p.Moves() {
			n++
		}
	}
	return n
}
