package drill

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

// counts returns counters that are all derived from n.
func counts(n uint64) Counts {
	return Counts{
		Answers:  map[routing.LocationName]uint64{"west": n, "east": 2 * n},
		Arrivals: n, Relayed: n, Refused: n, Errors: n,
		Late:    Histogram{Bounds: []float64{1, 10}, Counts: []uint64{n, 0, n}},
		Latency: Histogram{Bounds: []float64{.1}, Counts: []uint64{n, 0}},
	}
}

func lastOf(l NodeLog) Sample { return l.Samples[len(l.Samples)-1] }

func TestRecorderCountsFromItsStart(t *testing.T) {
	now := time.Now()
	r := NewRecorder("d", "n", "west", nil, now)
	r.Sample(now, counts(1000))
	r.Sample(now.Add(time.Second), counts(1007))
	want := Sample{
		At: StampOf(now) + 1000, Answers: map[routing.LocationName]uint64{"west": 7, "east": 14},
		Arrivals: 7, Relayed: 7, Refused: 7, Errors: 7, Late: []uint64{7, 0, 7}, Latency: []uint64{7},
	}
	l := r.Log()
	if diff := cmp.Diff(want, lastOf(l)); diff != "" {
		t.Errorf("wrong sample (-want +got):\n%s", diff)
	}
	if first := l.Samples[0]; first.Arrivals != 0 || total(first.Latency) != 0 {
		t.Errorf("got %+v, want the first sample to be zero", first)
	}
	if err := l.Validate(); err != nil {
		t.Error(err)
	}
}

// TestCountersRestart resets the counters and then resumes the recorder from its log. Nothing may
// be counted twice, and only counts after the last sample may be lost.
func TestCountersRestart(t *testing.T) {
	now := time.Now()
	r := NewRecorder("d", "n", "west", nil, now)
	at := func(s int) time.Time { return now.Add(time.Duration(s) * time.Second) }
	r.Sample(at(0), counts(100))
	r.Sample(at(1), counts(110))
	r.Sample(at(2), counts(5)) // a new process: 5 more
	data, err := r.Log().Encode()
	if err != nil {
		t.Fatal(err)
	}
	log, err := DecodeLog(data)
	if err != nil {
		t.Fatal(err)
	}
	r = Resume(log, at(10))
	r.Sample(at(11), counts(3))
	r.Sample(at(12), counts(4))
	l := r.Log()
	if got := lastOf(l); got.Arrivals != 19 || total(got.Latency) != 19 || got.Answers["east"] != 38 {
		t.Errorf("got %+v, want 10 + 5 + 4 = 19 arrivals", got)
	}
	if m := l.first(Gap); !m.happened() || m.At != StampOf(at(10)) {
		t.Errorf("got %+v, want the gap marked", l.Marks)
	}
	if err := l.Validate(); err != nil {
		t.Error(err)
	}
}

// TestLateRequestsOfASecondDrill checks that a histogram that starts over is counted in full.
func TestLateRequestsOfASecondDrill(t *testing.T) {
	r := NewRecorder("d", "n", "west", nil, worldZero)
	for i, late := range [][]uint64{{10, 4}, {12}} {
		r.Sample(worldZero.Add(time.Duration(i)*time.Second), Counts{Late: Histogram{Bounds: lateBounds(), Counts: late}})
	}
	if got := total(lastOf(r.Log()).Late); got != 12 {
		t.Errorf("got %d late requests, want 12", got)
	}
}

// TestBaseline checks that the log includes the five minutes before the drill.
func TestBaseline(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := &Baseline{}
		n := uint64(0)
		for range 400 {
			b.Add(time.Now(), counts(n))
			n++
			time.Sleep(time.Second)
		}
		r := NewRecorder("d", "n", "west", b, time.Now())
		r.Mark(time.Now(), Mark{Kind: Applied}, counts(n))
		l := r.Log()
		if len(l.Samples) != 301 || lastOf(l).Arrivals != 300 || lastOf(l).At.Since(l.Samples[0].At) != 300*time.Second {
			t.Errorf("got %d samples to %+v, want 300 s before the mark", len(l.Samples), lastOf(l))
		}
	})
}

// TestDayLong checks that the log of a 24-hour drill stays bounded and valid, and keeps exact
// counts at its marks.
func TestDayLong(t *testing.T) {
	now := time.Now()
	r := NewRecorder("d", "n", "west", nil, now)
	for s := range 86400 {
		at := now.Add(time.Duration(s) * time.Second)
		r.Sample(at, counts(uint64(s)))
		if s%10007 == 0 {
			r.Mark(at.Add(300*time.Millisecond), Mark{Kind: Applied, Text: fmt.Sprint(s)}, counts(uint64(s)))
		}
		if s%3600 == 0 {
			l := r.Log()
			if err := l.Validate(); err != nil || len(l.Samples) > maxSamples {
				t.Fatalf("after %d s: %d samples, %v", s, len(l.Samples), err)
			}
		}
	}
	l := r.Log()
	for _, m := range l.Marks {
		if got := l.at(m.At); fmt.Sprint(got.Arrivals) != m.Text || got.At != m.At {
			t.Errorf("at mark %s: got %d arrivals at %s, want the counters of that moment", m.Text, got.Arrivals, got.At)
		}
	}
	data, err := l.Encode()
	if err != nil || len(data) > MaxLog {
		t.Errorf("got %d bytes, %v, want at most %d", len(data), err, MaxLog)
	}
	if len(l.Samples) < 1000 || l.StepMillis > 64000 {
		t.Errorf("got %d samples, one in %d ms, want at least 1000", len(l.Samples), l.StepMillis)
	}
}

// TestSetClock checks that timestamps follow the monotonic clock. The test cannot set the wall
// clock, so it simulates that with a time that has no monotonic reading.
func TestSetClock(t *testing.T) {
	now := time.Now()
	r := NewRecorder("d", "n", "west", nil, now)
	r.Sample(now, counts(0))
	r.Sample(now.Add(time.Second), counts(1))
	r.Sample(now.Round(0).Add(-24*time.Hour), counts(2))
	r.Sample(now.Add(3*time.Second), counts(3))
	r.Sample(time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC), counts(4))
	l := r.Log()
	if err := l.Validate(); err != nil {
		t.Errorf("got %v, want instants that do not go back", err)
	}
	if got := lastOf(l); got.At != StampOf(now)+3000 {
		t.Errorf("got the last sample at %s, want 3 s after the beginning", got.At)
	}
}

func TestMarksAreBounded(t *testing.T) {
	now := time.Now()
	r := NewRecorder("d", "n", "west", nil, now)
	r.Mark(now, Mark{Kind: "nonsense"}, counts(0))
	r.Mark(now, Mark{Kind: Over, Cause: "tired"}, counts(0))
	for range 2000 {
		r.Mark(now, Mark{Kind: SignalRed, Text: "a\x00b\n\u202e" + string(make([]byte, 5000))}, counts(0))
	}
	l := r.Log()
	if err := l.Validate(); err != nil || len(l.Marks) != maxMarks {
		t.Errorf("got %d marks, %v, want %d valid ones", len(l.Marks), err, maxMarks)
	}
}

// TestRecorderMatchesReference resets the counters at random and compares the recorded totals with
// the true ones.
func TestRecorderMatchesReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := time.Now()
		r := NewRecorder("d", "n", "west", nil, now)
		r.Sample(now, Counts{})
		var want, counter uint64
		for s := range rapid.IntRange(1, 50).Draw(t, "seconds") {
			switch n := uint64(rapid.IntRange(0, 9).Draw(t, "n")); {
			case n == 9 && counter > 0:
				// A restart is detectable only if the counter is lower than before.
				counter = min(counter-1, uint64(rapid.IntRange(0, 3).Draw(t, "anew")))
				want += counter
			default:
				counter += n
				want += n
			}
			r.Sample(now.Add(time.Duration(s+1)*time.Second), Counts{Arrivals: counter, Answers: map[routing.LocationName]uint64{"west": counter}})
		}
		got := lastOf(r.Log())
		if got.Arrivals != want || got.Answers["west"] != want {
			t.Errorf("got %+v, want %d", got, want)
		}
	})
}
