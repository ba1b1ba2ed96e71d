package healthprobe

import (
	"testing"
	"time"

	"meridian/routing"
)

func TestCertificateDatesAndClocks(t *testing.T) {
	const h = time.Hour
	ca := newAuthority(t)
	for name, tt := range map[string]struct {
		from, until, earliest, latest time.Duration
		want                          Reason
	}{
		"behind the other node":       {4 * h, 100 * h, 0, 5 * h, ReasonLocal},
		"ahead of the other node":     {-100 * h, -4 * h, -5 * h, 0, ReasonLocal},
		"behind a majority":           {4 * h, 100 * h, 5 * h, 5 * h, ReasonOK},
		"ahead of a majority":         {-100 * h, -4 * h, -5 * h, -5 * h, ReasonOK},
		"valid here":                  {-h, 100 * h, -5 * h, 0, ReasonOK},
		"expired by all clocks":       {-100 * h, -6 * h, -5 * h, 0, ReasonTLSExpired},
		"too early by all clocks":     {6 * h, 100 * h, 0, 5 * h, ReasonTLSNotYetValid},
		"skew in the other direction": {-100 * h, -h, 0, 5 * h, ReasonTLSExpired},
		"expired without skew":        {-100 * h, -h, 0, 0, ReasonTLSExpired},
	} {
		p := NewNetProber(ProberOptions{Roots: ca.pool, ClusterTime: func(now time.Time) (time.Time, time.Time) {
			return now.Add(tt.earliest), now.Add(tt.latest)
		}})
		target := secureTarget(serveTLS(t, ca.issue(t, "www.example.com", tt.from, tt.until)))
		if got := p.Probe(t.Context(), target); got.Reason != tt.want {
			t.Errorf("%s: got %s (%s), want %s", name, got.Reason, got.Detail, tt.want)
		}
	}
}

func TestDisputedDatesEndAnOutage(t *testing.T) {
	disputed := Result{Reason: ReasonLocal, Detail: detailClockDisputed}
	for _, tt := range []struct {
		health routing.Health
		result Result
		want   Reason
	}{
		{routing.Down, disputed, ReasonOK},
		{routing.Up, disputed, ReasonLocal},
		{routing.Unchecked, disputed, ReasonLocal},
		{routing.Down, Result{Reason: ReasonLocal}, ReasonLocal},
	} {
		w := &watch{tracker: Tracker{health: tt.health}}
		if got := new(Monitor).endDisputedOutage(w, tt.result); got.Reason != tt.want {
			t.Errorf("%s, %q: got %s, want %s", tt.health, tt.result.Detail, got.Reason, tt.want)
		}
	}
}
