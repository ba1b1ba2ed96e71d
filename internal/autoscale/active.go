package autoscale

import (
	"slices"
	"time"

	"meridian/internal/text/calendar"
)

// Active returns the profile that applies at a time: a fixed date, else the
// recurring profile that began last, else the default. It is nil where a setting
// has fixed dates only, and none of them is now.
func (s *Setting) Active(now time.Time) *Profile {
	var active *Profile
	var since start
	for i := range s.Profiles {
		p := &s.Profiles[i]
		switch {
		case p.Date != nil && !now.Before(p.Date.Start) && now.Before(p.Date.End):
			return p
		case p.Date != nil:
		case p.Weekly != nil:
			if began := p.Weekly.last(now); since.before(began) {
				active, since = p, began
			}
		case active == nil:
			active = p
		}
	}
	return active
}

// start is when a recurring profile began. Profiles whose times the clocks skip
// begin together when the clocks change; the later by the clock is the last.
type start struct {
	at    time.Time
	clock time.Duration // time of the day
}

func (s start) before(o start) bool {
	return s.at.Before(o.at) || s.at.Equal(o.at) && s.clock < o.clock
}

// last returns when the profile began for the last time until now; the zero
// start without days.
func (w *Weekly) last(now time.Time) start {
	clock := time.Duration(w.Hour)*time.Hour + time.Duration(w.Minute)*time.Minute
	today := calendar.DayOf(now, w.Zone)
	for back := range 8 {
		day := today.Plus(-back)
		at := day.At(clock, w.Zone)
		if slices.Contains(w.Days, day.Weekday()) && !at.After(now) {
			return start{at, clock}
		}
	}
	return start{}
}
