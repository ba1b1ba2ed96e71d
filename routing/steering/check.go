package steering

import (
	"maps"

	"meridian/routing"
	"meridian/routing/outlier"
)

// valid reports whether all values are between 0 and 1e15. NaN is invalid.
func valid(values ...float64) bool {
	const limit = 1e15
	for _, v := range values {
		if !(v >= 0 && v <= limit) {
			return false
		}
	}
	return true
}

// checked returns a copy of the service with invalid measurements removed. An invalid value would
// corrupt the averages permanently, and a NaN cannot be encoded for other nodes.
func (s Service) checked() Service {
	s.FollowTime = max(s.FollowTime, s.TTL)
	s.Usage = keep(s.Usage, func(u *Usage) bool {
		return u != nil && valid(u.Arrived, u.Relayed, u.Excess) &&
			validSample(&u.Served) && validSample(&u.Moved) && validSample(&u.Received) && validSample(&u.Overflowed)
	})
	optional := func(v *float64) bool { return v == nil || valid(*v) }
	s.Reports = keep(s.Reports, func(r Report) bool { return optional(r.Load) && optional(r.Errors) && optional(r.Rate) })
	return s
}

func validSample(s *outlier.Sample) bool {
	for _, c := range s.Clients {
		if !valid(c.Requests, c.Failed, c.Bad, c.Stalled, c.Rejected) {
			return false
		}
	}
	return valid(s.Requests, s.Errors, s.Abandoned, s.Overdue, s.Timed, s.Seconds, max(s.LogSeconds, -s.LogSeconds))
}

// keep returns the entries for which ok is true. It does not modify its argument.
func keep[V any](all map[routing.LocationName]V, ok func(V) bool) map[routing.LocationName]V {
	out := all
	for at, v := range all {
		if !ok(v) {
			out = maps.Clone(out)
			delete(out, at)
		}
	}
	return out
}
