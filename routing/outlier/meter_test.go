package outlier

import (
	"math"
	"net/netip"
	"testing"
	"time"
)

func TestMeter(t *testing.T) {
	const slowAfter = 200 * time.Millisecond
	for name, tt := range map[string]struct {
		result    Result
		took      time.Duration
		upload    bool
		want      Counts
		abandoned float64
	}{
		"success":      {result: Succeeded, took: slowAfter, want: Counts{Requests: 1}},
		"slow":         {result: Succeeded, took: time.Second, want: Counts{Requests: 1, Bad: 1}},
		"stalled":      {result: Succeeded, took: time.Minute, want: Counts{Requests: 1, Bad: 1, Stalled: 1}},
		"upload":       {result: Succeeded, took: time.Minute, upload: true, want: Counts{Requests: 1}},
		"error":        {result: Failed, want: Counts{Requests: 1, Bad: 1, Failed: 1}},
		"slow error":   {result: Failed, took: time.Second, want: Counts{Requests: 1, Bad: 1, Failed: 1}},
		"rejected":     {result: Rejected, want: Counts{Requests: 1, Rejected: 1}},
		"denied":       {result: Denied, want: Counts{Requests: 1, Rejected: 1}},
		"quick cancel": {result: Cancelled, took: slowAfter},
		"abandoned":    {result: Cancelled, took: time.Second, want: Counts{Requests: 1, Bad: 1, Stalled: 1}, abandoned: 1},
		"ignored":      {result: Ignored},
	} {
		for _, takenAfter := range []time.Duration{0, tt.took} { // the result must not depend on when samples are taken
			var m Meter
			var r Request
			start := time.Unix(1e9, 0)
			m.Begin(&r, netip.Addr{}, start, !tt.upload)
			got := m.Take(start.Add(takenAfter), slowAfter)
			r.End(tt.result, start.Add(tt.took))
			got.Add(new(m.Take(start.Add(time.Hour), slowAfter)), 1)
			timed := tt.result == Succeeded && !tt.upload
			if got.Clients[0] != tt.want || got.Abandoned != tt.abandoned || (got.Timed > 0) != timed {
				t.Errorf("%s: got %+v and %+v, want %+v", name, got.Clients[0], got.Totals, tt)
			}
		}
	}
}

func TestStreamIsNotSlow(t *testing.T) {
	var m Meter
	var r Request
	start := time.Unix(1e9, 0)
	m.Begin(&r, netip.Addr{}, start, true)
	r.Responded(start.Add(time.Millisecond))
	got := m.Take(start.Add(time.Hour), 0)
	if got.count() != 1 {
		t.Errorf("got %+v, want an open stream to count", got.Clients[0])
	}
	r.End(Succeeded, start.Add(time.Hour))
	if got.Add(new(m.Take(start.Add(time.Hour), 0)), 1); got.Clients[0] != (Counts{Requests: 1}) || got.Latency().Round(time.Microsecond) != time.Millisecond {
		t.Errorf("got %+v, want one request of 1 ms", got)
	}
}

func TestValveIgnoresPatterns(t *testing.T) {
	for _, share := range []float64{0.01, 0.5, 0.75} {
		for period := 1; period <= 12; period++ {
			var v Valve
			v.Set(share)
			admitted := make([]float64, period)
			for i := range 2000 * period {
				if v.Admit() {
					admitted[i%period]++
				}
			}
			for i, n := range admitted {
				if math.Abs(n/2000-share) > 0.01 {
					t.Errorf("share %v: got %.3f of every request number %d of %d", share, n/2000, i, period)
				}
			}
		}
	}
}

// slowUpload makes reads wait from a time until its end.
type slowUpload struct{ from, end time.Time }

func (u slowUpload) Waited(now time.Time) time.Duration {
	return min(now.Sub(u.from), u.end.Sub(u.from))
}

func TestUploadTimeIsNoLatency(t *testing.T) {
	var m Meter
	var r Request
	start := time.Unix(0, 0)
	sent := start.Add(time.Minute)
	m.Begin(&r, netip.Addr{}, start, true)
	r.Describe(0, slowUpload{start, sent})
	if s := m.Take(sent, time.Second); s.count() > 0 {
		t.Errorf("during the upload: got %+v, want nothing", s.without(noGroup))
	}
	if s := m.Take(sent.Add(10*time.Second), time.Second); s.without(noGroup).Stalled != 1 {
		t.Errorf("10 s after the upload: got %+v, want a stalled request", s.without(noGroup))
	}
}
