package canary

import (
	"cmp"
	"fmt"
	"time"

	"meridian/gateway/stats"
	"meridian/internal/success"
)

const (
	// historyLength is the number of readings, a second apart, that a trial is compared with.
	historyLength = 30
	// minRate is the successes per second below which a trial would see too few requests.
	minRate = 0.7
	// A trial ends early after abortAfter bad requests, and fails at its end with minBad.
	abortAfter, minBad = 8, 3
	// hangTime is how long nothing must have succeeded for open requests to count as bad.
	hangTime = 800 * time.Millisecond
)

// reading holds the cumulative results of a service at this gateway.
type reading struct {
	at time.Time
	success.Counts
	relayed, limited, redirects, oneClient uint64
	open                                   int64 // requests of all services
	lastError                              int
}

func (r *reading) add(counts success.Counts, d stats.Details) {
	r.Counts, r.lastError = r.Plus(counts), cmp.Or(d.LastError, r.lastError)
	r.relayed, r.limited, r.redirects = r.relayed+d.Relayed, r.limited+d.Limited, r.redirects+d.Redirects
	r.oneClient += d.OneClient
}

// period holds the results between two readings.
type period struct {
	reading
	seconds float64
}

func between(from, to reading) period {
	change := reading{Counts: to.Minus(from.Counts), relayed: to.relayed - from.relayed, open: to.open - from.open}
	change.limited, change.redirects = to.limited-from.limited, to.redirects-from.redirects
	change.oneClient = to.oneClient - from.oneClient
	return period{change, max(to.at.Sub(from.at), time.Millisecond).Seconds()}
}

func (p period) rate() float64 { return float64(p.Succeeded) / p.seconds }

// baseline returns the results that a trial must match. It is the last seconds if an incident has begun or ended,
// or if traffic has grown.
func baseline(history []reading, now reading) period {
	if len(history) == 0 {
		return period{seconds: 1}
	}
	long, short := between(history[0], now), between(history[max(0, len(history)-3)], now)
	changed := success.Worse(long.Counts, short.Counts, success.Likely) && short.Bad() >= minBad ||
		success.Worse(short.Counts, long.Counts, success.Evident)
	busier := success.Fewer(1.25*float64(long.Succeeded), float64(short.Succeeded), long.seconds/short.seconds, success.Likely)
	stopped := short.Total() == 0 || short.Succeeded == 0 && short.Total() >= minBad
	if changed || busier || stopped {
		return short
	}
	return long
}

// isTestable reports whether a service has enough traffic and mostly works. Otherwise the plan may be its repair.
func (p period) isTestable() bool { return p.rate() >= minRate && p.Succeeded > p.Bad() }

// judge follows one subject during a trial.
type judge struct {
	before      period
	start, last reading // last is the reading at the latest success

	ask    func() control // returns the results of the gateways that are not in the trial
	asked  time.Time
	others control
}

// results returns the successes and the bad requests of the trial. Rejections, redirects, relays and open requests
// also occur in a healthy service, so they count only in place of successes.
func (j *judge) results(now reading, final bool) success.Counts {
	if now.Succeeded > j.last.Succeeded {
		j.last = now
	}
	p, b := between(j.start, now), j.before
	if 10*b.redirects < b.Succeeded && p.redirects <= p.Succeeded && 4*p.redirects > 3*p.Succeeded {
		p.Succeeded, p.Doubtful = p.Succeeded-p.redirects, p.Doubtful+p.redirects
	}
	scale := p.seconds / b.seconds
	missing := max(0, scale*float64(b.Succeeded)-float64(p.Succeeded))
	p.Rejected = min(p.Rejected, uint64(missing+scale*float64(b.Rejected)))
	if b.limited == 0 {
		p.Rejected, p.Doubtful = p.Rejected+p.limited, p.Doubtful-min(p.Doubtful, p.limited)
	}
	suspect := float64(p.Doubtful+p.relayed) - scale*float64(b.Doubtful+b.relayed)
	if now.at.Sub(j.last.at) >= hangTime {
		suspect += float64(max(0, p.open))
	}
	if final && now.at.Sub(j.last.at).Seconds() >= 0.8*p.seconds { // no other client shows that the plan works
		suspect += float64(p.oneClient)
	}
	const drift = 0.875 // traffic also falls for other reasons
	if final && p.Succeeded == 0 || success.Fewer(float64(p.Succeeded), drift*float64(b.Succeeded), scale, threshold(final)) {
		p.Rejected += uint64(max(0, min(suspect, missing)))
	}
	return p.Counts
}

// threshold is higher before the end of a trial, because looking many times gives chance many tries.
func threshold(final bool) float64 {
	if final {
		return success.Evident
	}
	return success.Overwhelming
}

// fails reports whether the trial is clearly worse than the baseline, and not because of a fault that began everywhere.
func (j *judge) fails(now reading, final bool) bool {
	c := j.results(now, final)
	enough := c.Bad() >= abortAfter || final && c.Bad() >= minBad
	if !enough || !success.Worse(j.before.Counts, c, threshold(final)) {
		return false
	}
	if 4*c.Succeeded < c.Bad() { // too many requests would fail while other gateways are asked
		return true
	}
	if now.at.Sub(j.asked) >= time.Second || !j.others.explains(c) {
		j.others, j.asked = j.ask(), now.at
	}
	return !j.others.explains(c)
}

// control holds the results of a subject at gateways that are not in the trial, before and during a stage.
type control struct {
	Before success.Counts `json:"before"`
	Now    success.Counts `json:"now"`
}

// explains reports whether those gateways have become worse too, and about as bad as the trial.
func (c control) explains(trial success.Counts) bool {
	return c.Now.Bad() >= minBad && success.Worse(c.Before, c.Now, success.Evident) &&
		!success.Worse(c.Now, trial, success.Evident)
}

// evidence describes a trial that fails.
func (j *judge) evidence(now reading, final bool) string {
	p, how := j.results(now, final), "they were redirected, relayed or not answered"
	if all := between(j.start, now); now.lastError > 0 && 2*(all.Bad()+all.Doubtful) >= p.Bad() {
		how = fmt.Sprint("the latest error had status ", now.lastError)
	}
	return fmt.Sprintf("%d of %d sampled requests did not succeed (%s), against %d of %d before. "+
		"The sample covers only part of the trial, so clients may have seen more failures",
		p.Bad(), p.Bad()+p.Succeeded, how, j.before.Bad(), j.before.Bad()+j.before.Succeeded)
}
