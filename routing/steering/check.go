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
	s.Usage, s.Reports = maps.Clone(s.Usage), maps.Clone(s.Reports)
	maps.DeleteFunc(s.Usage, func(_ routing.LocationName, u *Usage) bool {
		return u == nil || !valid(u.Arrived, u.Relayed, u.Excess) ||
			!validSample(&u.Served) || !validSample(&u.Moved) || !validSample(&u.Received) || !validSample(&u.Overflowed)
	})
	invalid := func(v *float64) bool { return v != nil && !valid(*v) }
	maps.DeleteFunc(s.Reports, func(_ routing.LocationName, r Report) bool {
		return invalid(r.Load) || invalid(r.Errors) || invalid(r.Rate)
	})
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
