package outlier

import (
	"time"

	"meridian/internal/backoff"
)

const (
	// uselessShare is the share of rejected requests at which passing them on saves hardly any.
	uselessShare = 0.8
	// keepTime is how long a peer keeps its requests.
	keepTime = 10 * time.Minute
	// keepRetry is how long it passes them on after keeping them has failed, which may have had another
	// cause. It quadruples each time, up to keepTime.
	keepRetry = 15 * time.Second
)

// Overflow judges the requests that a peer passes on because it is full. They move without a trial, because an
// overload cannot wait. If other peers reject them, as they do with regional sessions, the peer keeps them instead,
// unless its own requests then begin to fail. The zero value is ready to use.
// If its own clients overload it that badly, some are moved although their sessions work nowhere else.
// Steering aims for 90% of the capacity, so more of them can then fail than the overload would cost.
type Overflow struct {
	stayed, passed history

	keeping bool
	before  Counts // the recent requests at the peer when keeping began
	// until is when keeping expires. After keeping has failed, it is when it may be tried again.
	until    time.Time
	failures int // consecutive failed attempts to keep the requests
}

// Step adds the samples since the last call, and reports whether the peer should keep its own requests.
func (o *Overflow) Step(now time.Time, elapsed time.Duration, s *Samples) (keep bool) {
	o.stayed.add(&s.Served, elapsed)
	o.passed.add(&s.Overflowed, elapsed)
	switch {
	case o.keeping && o.suffers():
		o.keeping, o.until = false, now.Add(backoff.Delay(keepRetry, keepTime, 2*o.failures))
		o.failures++
	case now.Before(o.until):
	case o.keeping:
		o.keeping, o.passed, o.failures = false, history{}, 0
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
// The client with the most rejections is left out, unless those of its requests that stay are accepted.
func (o *Overflow) rejected() bool {
	worst, all := 0, &o.passed[long]
	for i, c := range all.Clients {
		if c.turnedAway().Bad > all.Clients[worst].turnedAway().Bad {
			worst = i
		}
	}
	own := o.stayed[long].Clients[worst].turnedAway()
	if own.Of >= minReference && own.Rate() <= 1-uselessShare && all.Clients[worst].turnedAway().Bad >= fewBad {
		worst = noGroup
	}
	passed, stayed := all.without(worst).turnedAway(), o.stayed[long].without(noGroup).turnedAway()
	return passed.Bad > fewBad/2.0 && passed.Rate() >= uselessShare && stayed.Rate() <= passed.Rate()/2
}

// suffers reports whether more of the peer's requests fail or stall since it keeps them all. A slow response
// is still better than a rejection elsewhere.
func (o *Overflow) suffers() bool {
	recent := o.stayed[short].without(noGroup)
	if o.before.Requests < negligible {
		o.before = recent
	}
	r := recent.ratio(unsuccessful)
	return r.Bad-o.before.ratio(unsuccessful).Rate()*r.Of >= max(2*fewBad, Errors.minGap()*r.Of)
}
