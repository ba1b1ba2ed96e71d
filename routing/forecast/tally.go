package forecast

import "meridian/admin/api"

// tally accumulates the share of clients that each destination gets before and after a change.
type tally struct {
	rows  []row // indexed like destinations.list
	moved float64
	// movedToHealthy is the fraction of all clients that move to a healthy endpoint.
	movedToHealthy float64
	// failOpenAfter and failOpenBefore are the fractions of all clients that are sent to unhealthy
	// endpoints, after and before the routing change.
	failOpenAfter, failOpenBefore float64
	// msSaved is the average drop in round-trip time for the clients that move, in milliseconds.
	msSaved mean
}

// row holds the totals for one destination.
type row struct {
	unanswered
	before, after     float64
	msBefore, msAfter mean
	// msSaved is the average drop in round-trip time, in milliseconds, for the clients that used
	// this destination before the routing change, whether or not they move.
	msSaved mean
}

// unanswered holds the shares of a destination's clients that lose or regain their DNS answer.
type unanswered struct {
	// stranded is the fraction of all clients that used this destination before the routing change
	// and get no answer after it.
	stranded float64
	// regained is the fraction of all clients that got no answer before the routing change and use
	// this destination after it.
	regained float64
}

// mean is a weighted average.
type mean struct{ sum, weight float64 }

func (m *mean) add(value, weight float64) { m.sum, m.weight = m.sum+value*weight, m.weight+weight }

func (m *mean) merge(other mean, share float64) {
	m.sum, m.weight = m.sum+other.sum*share, m.weight+other.weight*share
}

// value returns the average rounded to one decimal place, or nil if there are no samples.
func (m mean) value() *float64 {
	if m.weight < 1e-9 {
		return nil
	}
	out := tenths(m.sum/m.weight) + 0 // avoids negative zero
	return &out
}

func (t *tally) at(n int) *row {
	for len(t.rows) <= n {
		t.rows = append(t.rows, row{})
	}
	return &t.rows[n]
}

// count adds one client to the tally, given its destinations before and after the change. If a
// destination's share falls from 50% to 40%, only 10% counts as moved. The rest is assumed to stay,
// because routing uses consistent hashing.
func (t *tally) count(from, to *clientShares, weight float64) {
	newMs := mean{} // the new round-trip time of the queries that move
	moving := 0.0   // the share of the client's queries that move
	for _, n := range to.reached {
		r := t.at(n)
		moving += max(0, to.share[n]-from.shareOf(n))
		r.after += weight * to.share[n]
		if to.ms[n] > 0 {
			r.msAfter.add(to.ms[n], weight*to.share[n])
			newMs.add(to.ms[n], max(0, to.share[n]-from.shareOf(n)))
		}
	}
	// lost is the increase in the share of unanswered queries (destination 0). It may be negative.
	lost := to.shareOf(0) - from.shareOf(0)
	if lost < 0 && moving > 0 {
		for _, n := range to.reached {
			t.at(n).regained += weight * max(0, to.share[n]-from.shareOf(n)) * -lost / moving
		}
	}
	for _, n := range from.reached {
		r := t.at(n)
		r.before += weight * from.share[n]
		leaving := max(0, from.share[n]-to.shareOf(n))
		if n > 0 {
			t.moved += weight * leaving
			t.movedToHealthy += weight * leaving * max(0, 1-to.failOpen-to.shareOf(0))
		}
		if lost > 0 {
			r.stranded += weight * leaving * lost / moving
		}
		if from.ms[n] == 0 {
			continue
		}
		r.msBefore.add(from.ms[n], weight*from.share[n])
		if staying := from.share[n] - leaving; staying > 0 && to.ms[n] > 0 {
			r.msSaved.add(from.ms[n]-to.ms[n], weight*staying)
		}
		if leaving > 0 && newMs.weight > 0 && to.failOpen == 0 { // the latency to an endpoint that is down is meaningless
			gain := from.ms[n] - newMs.sum/newMs.weight
			r.msSaved.add(gain, weight*leaving)
			t.msSaved.add(gain, weight*leaving)
		}
	}
	t.failOpenAfter, t.failOpenBefore = t.failOpenAfter+weight*to.failOpen, t.failOpenBefore+weight*from.failOpen
}

// shareOf returns the share for destination n. It is 0 if the client does not reach it.
func (p *clientShares) shareOf(n int) float64 {
	if n < len(p.share) {
		return p.share[n]
	}
	return 0
}

// add merges the tally of one profile, weighted by that profile's share of all queries.
func (t *tally) add(other *tally, share float64) {
	for n := range other.rows {
		r, o := t.at(n), &other.rows[n]
		r.before, r.after = r.before+o.before*share, r.after+o.after*share
		r.stranded, r.regained = r.stranded+o.stranded*share, r.regained+o.regained*share
		r.msBefore.merge(o.msBefore, share)
		r.msAfter.merge(o.msAfter, share)
		r.msSaved.merge(o.msSaved, share)
	}
	t.moved, t.movedToHealthy = t.moved+other.moved*share, t.movedToHealthy+other.movedToHealthy*share
	t.failOpenAfter, t.failOpenBefore = t.failOpenAfter+other.failOpenAfter*share, t.failOpenBefore+other.failOpenBefore*share
	t.msSaved.merge(other.msSaved, share)
}

// latency returns the average round-trip time over all destinations.
func (t *tally) latency() api.ForecastLatency {
	var before, after mean
	for i := range t.rows {
		before.merge(t.rows[i].msBefore, 1)
		after.merge(t.rows[i].msAfter, 1)
	}
	return api.ForecastLatency{Before: before.value(), After: after.value()}
}
