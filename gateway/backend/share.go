package backend

import "time"

// Share returns how many members of a pool are healthy, and out of how many. A
// member is healthy if it admits requests and its probes do not fail. The result
// is 0, 0 if the target is not a pool.
//
// Members in avoided locations are left out, unless there are no others. If the
// members that this gateway prefers are in a better state than the whole pool,
// the result is theirs: the failure of standby members, typically in another
// region, does not affect the requests of this gateway.
func (t *Target) Share(now time.Time) (healthy, all int) {
	if t.pool == nil {
		return 0, 0
	}
	_, skip := t.pool.impaired()
	if healthy, all = countHealthy(t.pool.members, skip, now); all == 0 {
		skip = 0
		healthy, all = countHealthy(t.pool.members, skip, now)
	}
	for _, g := range t.pool.groups {
		if h, n := countHealthy(g.members, skip, now); h*all > healthy*n {
			return h, n
		} else if n > 0 {
			break
		}
	}
	return healthy, all
}

// countHealthy counts the members that are not in skip, and the healthy ones
// among them.
func countHealthy(members []*member, skip uint64, now time.Time) (healthy, all int) {
	for _, m := range members {
		if skip&m.bit != 0 {
			continue
		}
		all++
		if m.circuit.wait(now) == 0 && !m.probes.failing.Load() {
			healthy++
		}
	}
	return healthy, all
}

// Requests returns how many requests and connections the target has been given.
// The count is kept when the plan changes.
func (t *Target) Requests() uint64 { return t.counts.requests.Load() }
