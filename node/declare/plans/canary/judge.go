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
	relayed, limited, redirects uint64
	open                        int64 // requests of all services
	lastError                   int
}

func (r *reading) add(counts success.Counts, d stats.Details) {
	r.Counts, r.lastError = r.Plus(counts), cmp.Or(d.LastError, r.lastError)
	r.relayed, r.limited, r.redirects = r.relayed+d.Relayed, r.limited+d.Limited, r.redirects+d.Redirects
}

// period holds the results between two readings.
type period struct {
	reading
	seconds float64
}

func between(from, to reading) period {
	change := reading{Counts: to.Minus(from.Counts), relayed: to.relayed - from.relayed, open: to.open - from.open}
	change.limited, change.redirects = to.limited-from.limited, to.redirects-from.redirects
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
	incident := short.Bad() >= min(abortAfter, short.Succeeded) && success.Worse(long.Counts, short.Counts)
	usual := long.rate() * short.seconds
	busier := float64(short.Succeeded)-usual > min(usual, max(usual/4, success.Noise(2*usual)))
	if incident || success.Worse(short.Counts, long.Counts) || short.Total() == 0 || busier {
		return short
	}
	return long
}

// isTestable reports whether a service has enough traffic and mostly works. Otherwise the plan may be its repair.
func (p period) isTestable() bool { return p.rate() >= minRate && p.Succeeded > p.Bad() }

// lease returns how long a first attempt takes. A busy service needs less, which leaves time for a second one.
func (p period) lease() time.Duration {
	const busyRate, busyLease = 10, 3500 * time.Millisecond
	if p.rate() >= busyRate {
		return busyLease
	}
	return firstLease
}

// judge follows one service during a trial.
type judge struct {
	before      period
	start, last reading // last is the reading at the latest success
}

// results returns those of the trial. Redirects are no successes if they have replaced all other ones.
func (j *judge) results(now reading) period {
	p := between(j.start, now)
	if 10*j.before.redirects < j.before.Succeeded && p.redirects <= p.Succeeded && 4*p.redirects > 3*p.Succeeded {
		p.Succeeded, p.Doubtful = p.Succeeded-p.redirects, p.Doubtful+p.redirects
	}
	return p
}

// hasRecovered reports whether a second attempt has had enough successes to outweigh the first.
func (j *judge) hasRecovered(now reading, final bool) bool {
	const plenty = 20
	p := j.results(now)
	if !final {
		return p.seconds >= 1 && p.Succeeded >= plenty && p.Bad() < minBad
	}
	return p.Succeeded >= minBad || p.Succeeded > p.Bad()+p.Doubtful+p.relayed
}

// evidence describes how the trial is clearly worse than the baseline, or returns "".
func (j *judge) evidence(now reading, final bool) string {
	if now.Succeeded > j.last.Succeeded {
		j.last = now
	}
	p := j.results(now)
	expected := j.before.rate() * p.seconds
	missing := expected - float64(p.Succeeded)
	// The rejections of a scanner come on top of the usual successes.
	p.Rejected = min(p.Rejected, uint64(max(0, missing)+float64(j.before.Rejected)*p.seconds/j.before.seconds))
	if j.before.limited == 0 {
		p.Rejected, p.Doubtful = p.Rejected+p.limited, p.Doubtful-min(p.Doubtful, p.limited)
	}
	// Other doubtful results, relays and open requests are normal, so they count only in place of successes.
	usual := float64(j.before.Doubtful+j.before.relayed) * p.seconds / j.before.seconds
	suspect := float64(p.Doubtful+p.relayed) - usual
	if now.at.Sub(j.last.at) >= hangTime {
		suspect += float64(max(0, p.open))
	}
	if missing >= min(expected, expected/8+success.Noise(expected)) {
		p.Rejected += uint64(max(0, min(suspect, missing)))
	}
	enough := p.Bad() >= abortAfter || final && p.Bad() >= minBad
	// Looking many times gives chance many tries, so the evidence must be clear at half its size.
	if !enough || !success.Worse(j.before.Counts, success.Counts{Succeeded: p.Succeeded / 2, Failed: p.Bad() / 2}) {
		return ""
	}
	how := "they were redirected, relayed or not answered"
	if all := between(j.start, now); now.lastError > 0 && 2*(all.Bad()+all.Doubtful) >= p.Bad() {
		how = fmt.Sprint("the latest error had status ", now.lastError)
	}
	return fmt.Sprintf("%d of %d sampled requests did not succeed (%s), against %d of %d before. "+
		"The sample covers only part of the trial, so clients may have seen more failures",
		p.Bad(), p.Bad()+p.Succeeded, how, j.before.Bad(), j.before.Bad()+j.before.Succeeded)
}
