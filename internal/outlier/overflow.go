package outlier

import "time"

const (
	// uselessShare is the share of rejected requests at which passing them on saves hardly any.
	uselessShare = 0.8
	// keepTime is how long a peer keeps its requests, or passes them on after keeping them has failed.
	keepTime = 10 * time.Minute
)

// Overflow judges the requests that a peer passes on because it is full. They move without a trial, because an
// overload cannot wait. If other peers reject them, as they do with regional sessions, the peer keeps them instead,
// unless its own requests then begin to fail. The zero value is ready to use.
type Overflow struct {
	stayed, passed history

	keeping bool
	before  Counts // the recent requests at the peer when keeping began
	// until is when keeping expires. After keeping has failed, it is when it may be tried again.
	until time.Time
}

// Step adds the samples since the last call, and reports whether the peer should keep its own requests.
func (o *Overflow) Step(now time.Time, elapsed time.Duration, s *Samples) (keep bool) {
	o.stayed.add(&s.Served, elapsed)
	o.passed.add(&s.Overflowed, elapsed)
	switch {
	case o.keeping && o.suffers():
		o.keeping, o.until = false, now.Add(keepTime)
	case now.Before(o.until):
	case o.keeping:
		o.keeping, o.passed = false, history{}
	case o.rejected():
		o.Keep(now)
	}
	return o.keeping
}

// Keep makes the peer keep its requests, as an earlier Overflow has decided.
func (o *Overflow) Keep(now time.Time) {
	o.keeping, o.before, o.until = true, o.stayed[short].without(noGroup), now.Add(keepTime)
}

// rejected reports whether the requests that were passed on are turned away much more often than the others.
// The client with the most rejections is left out, because it may be sending bad requests.
func (o *Overflow) rejected() bool {
	worst, all := 0, &o.passed[long]
	for i, c := range all.Clients {
		if c.turnedAway().Bad > all.Clients[worst].turnedAway().Bad {
			worst = i
		}
	}
	passed, stayed := all.without(worst).turnedAway(), o.stayed[long].without(noGroup).turnedAway()
	return passed.Bad > fewBad/2.0 && passed.Rate() >= uselessShare && stayed.Rate() <= passed.Rate()/2
}

// suffers reports whether the peer's requests have become worse since it keeps them all.
func (o *Overflow) suffers() bool {
	recent := o.stayed[short].without(noGroup)
	if o.before.Requests < negligible {
		o.before = recent
	}
	rose := func(measure Cause) bool {
		r := recent.ratio(measure)
		return r.Bad-o.before.ratio(measure).Rate()*r.Of >= max(2*fewBad, measure.minGap()*r.Of)
	}
	return rose(unsuccessful) || rose(Slow)
}
