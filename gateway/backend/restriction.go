package backend

import (
	"math/bits"
	"net/url"

	"meridian/gateway/record"
)

// The values of Skip.Why for a backend that a record.Restriction denies.
const (
	WhyOutside = "outsideBoundary"
	WhyStandby = "standbyLocation"
	WhyRemote  = "otherLocation"
	WhyLost    = whyLocationLost
)

// restricted holds the bit sets of the members that a record.Restriction affects. A target
// that is not a pool has the bit 1.
type restricted struct {
	avoided                  uint64
	denied                   uint64
	foreign                  uint64
	outside, standby, remote uint64 // the denied members that are not merely lost
}

// restrict applies r, which may be nil, to the backends of the target.
func (t *Target) restrict(r record.Restriction) (out restricted) {
	switch {
	case r == nil:
	case t.pool != nil:
		for _, m := range t.pool.members {
			out.add(r, m.endpoint, m.bit)
		}
		if bits.OnesCount64(out.foreign) < len(t.pool.members) {
			out.denied, out.standby = out.denied|out.foreign, out.standby|out.foreign
		}
	case t.single != nil:
		out.add(r, t.single, 1)
	}
	return out
}

func (s *restricted) add(r record.Restriction, e *endpoint, bit uint64) {
	switch r.Access(e.region, (&url.URL{Host: e.host}).Hostname()) {
	case record.Avoided:
		s.avoided |= bit
	case record.Foreign:
		s.foreign |= bit
	case record.Lost:
		s.denied |= bit
	case record.Outside:
		s.denied, s.outside = s.denied|bit, s.outside|bit
	case record.Standby:
		s.denied, s.standby = s.denied|bit, s.standby|bit
	case record.Remote:
		s.denied, s.remote = s.denied|bit, s.remote|bit
	}
}

// whyDenied returns why a member must not be used, or "" if it may be.
func (s *restricted) whyDenied(bit uint64) string {
	switch {
	case s.outside&bit != 0:
		return WhyOutside
	case s.standby&bit != 0:
		return WhyStandby
	case s.remote&bit != 0:
		return WhyRemote
	case s.denied&bit != 0:
		return WhyLost
	}
	return ""
}
