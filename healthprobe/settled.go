package healthprobe

import "time"

// Counting the votes takes time for every target, and in a quiet cluster it has the same result every second.
// The rules that depend on time all end within longSilence of a change, except those that votesOn reports.

// settleTime is how long after the last change the decisions can still depend on time.
const settleTime = longSilence + rowGrace + spreadTime

// Settled reports whether Decide would return the same decisions as the last time. If its locations or
// subjects change, the caller must call Unsettle.
func (q *Quorum) Settled(now time.Time) bool { return q.SettledSince(q.decided, now) }

// SettledSince reports whether the decisions have been the same since some time.
func (q *Quorum) SettledSince(since, now time.Time) bool {
	for _, h := range q.rows {
		if now.Sub(h.at) >= rowGrace {
			q.Unsettle(now)
		}
	}
	return !q.unsettled.IsZero() && since.Sub(q.unsettled) > settleTime
}

// Unsettle records a change that can affect the decisions.
func (q *Quorum) Unsettle(now time.Time) {
	if now.After(q.unsettled) {
		q.unsettled = now
	}
}
