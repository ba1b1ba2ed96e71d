package forecast

import "meridian/admin/api"

// tally is where clients go, as shares of them.
type tally struct {
	rows               []row // by destination
	moved              float64
	elsewhere          float64 // of those that move: to what is up
	failOpen, failedBy float64 // sent to endpoints known to be down, after and before
	gained             mean    // by those that move
}

// row is a destination.
type row struct {
	unanswered
	before, after     float64
	msBefore, msAfter mean
	gained            mean // by those served there before
}

// unanswered is the clients of a destination that have no answer on one side of the
// change.
type unanswered struct {
	stranded float64 // served there before, and left without an answer
	regained float64 // without an answer before, and served there
}

// mean is an average over clients of which something is known.
type mean struct{ sum, of float64 }

func (m *mean) add(value, of float64) { m.sum, m.of = m.sum+value*of, m.of+of }

func (m *mean) plus(other mean, share float64) {
	m.sum, m.of = m.sum+other.sum*share, m.of+other.of*share
}

// mean returns the average to a tenth; nil if nothing is known.
func (m mean) mean() *float64 {
	if m.of < 1e-9 {
		return nil
	}
	out := tenths(m.sum/m.of) + 0 // no negative zero
	return &out
}

func (t *tally) at(n int) *row {
	for len(t.rows) <= n {
		t.rows = append(t.rows, row{})
	}
	return &t.rows[n]
}

// count adds a client. It assumes that as few of its queries as possible move, which
// holds because routing assigns clients by consistent hashing.
func (t *tally) count(was, is *portions, weight float64) {
	later := mean{} // round trips of the queries that come to a destination
	coming := 0.0   // their part of the client's queries
	for _, n := range is.reached {
		r := t.at(n)
		coming += max(0, is.part[n]-was.partOf(n))
		r.after += weight * is.part[n]
		if is.ms[n] > 0 {
			r.msAfter.add(is.ms[n], weight*is.part[n])
			later.add(is.ms[n], max(0, is.part[n]-was.partOf(n)))
		}
	}
	lost := is.partOf(0) - was.partOf(0) // the part that loses its answer; negative: gets one
	if lost < 0 && coming > 0 {
		for _, n := range is.reached {
			t.at(n).regained += weight * max(0, is.part[n]-was.partOf(n)) * -lost / coming
		}
	}
	for _, n := range was.reached {
		r := t.at(n)
		r.before += weight * was.part[n]
		leaving := max(0, was.part[n]-is.partOf(n))
		if n > 0 {
			t.moved += weight * leaving
			t.elsewhere += weight * leaving * max(0, 1-is.failOpen-is.partOf(0))
		}
		if lost > 0 {
			r.stranded += weight * leaving * lost / coming
		}
		if was.ms[n] == 0 {
			continue
		}
		r.msBefore.add(was.ms[n], weight*was.part[n])
		if staying := was.part[n] - leaving; staying > 0 && is.ms[n] > 0 {
			r.gained.add(was.ms[n]-is.ms[n], weight*staying)
		}
		if leaving > 0 && later.of > 0 && is.failOpen == 0 { // nothing is near that is down
			gain := was.ms[n] - later.sum/later.of
			r.gained.add(gain, weight*leaving)
			t.gained.add(gain, weight*leaving)
		}
	}
	t.failOpen, t.failedBy = t.failOpen+weight*is.failOpen, t.failedBy+weight*was.failOpen
}

// partOf returns the part that goes to a destination, which may be newer than p.
func (p *portions) partOf(n int) float64 {
	if n < len(p.part) {
		return p.part[n]
	}
	return 0
}

// add adds the clients of a profile that has a share of all.
func (t *tally) add(other *tally, share float64) {
	for n := range other.rows {
		r, o := t.at(n), &other.rows[n]
		r.before, r.after = r.before+o.before*share, r.after+o.after*share
		r.stranded, r.regained = r.stranded+o.stranded*share, r.regained+o.regained*share
		r.msBefore.plus(o.msBefore, share)
		r.msAfter.plus(o.msAfter, share)
		r.gained.plus(o.gained, share)
	}
	t.moved, t.elsewhere = t.moved+other.moved*share, t.elsewhere+other.elsewhere*share
	t.failOpen, t.failedBy = t.failOpen+other.failOpen*share, t.failedBy+other.failedBy*share
	t.gained.plus(other.gained, share)
}

// latency is the average over all destinations.
func (t *tally) latency() api.ForecastLatency {
	var before, after mean
	for i := range t.rows {
		before.plus(t.rows[i].msBefore, 1)
		after.plus(t.rows[i].msAfter, 1)
	}
	return api.ForecastLatency{Before: before.mean(), After: after.mean()}
}
