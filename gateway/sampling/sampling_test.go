package sampling

import (
	"testing"
	"time"
)

type switchedSink struct {
	Sink
	enabled bool
}

func (s switchedSink) Enabled() bool { return s.enabled }

func TestSchedule(t *testing.T) {
	var s Schedule
	on, off := switchedSink{enabled: true}, switchedSink{}
	for i, step := range []struct {
		sink Sink
		age  time.Duration
		want bool
	}{
		{nil, 0, false},
		{off, 0, false},
		{on, time.Second, true},
		{on, time.Second, false},
		{on, Interval, false},
		{on, Interval + time.Second, true},
		{off, time.Hour, false},
		{on, time.Hour, true},
		{on, time.Hour + time.Second, false},
	} {
		if got := s.Due(step.sink, step.age); got != step.want {
			t.Errorf("step %d, at %v: got %v, want %v", i, step.age, got, step.want)
		}
	}
}
