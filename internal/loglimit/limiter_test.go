package loglimit

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestAllow(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		var l Limiter
		for i, step := range []struct {
			wait       time.Duration
			suppressed int
			ok         bool
		}{
			{0, 0, true},
			{30 * time.Second, 0, true},
			{0, 0, false},
			{30*time.Second - 1, 0, false},
			{1, 2, true}, // the second period starts exactly one minute after the first
			{0, 0, true},
			{0, 0, false},
			{time.Hour, 1, true},
			{0, 0, true},
			{0, 0, false}, // idle periods do not raise the limit
		} {
			time.Sleep(step.wait)
			if suppressed, ok := l.Allow(2, time.Minute); suppressed != step.suppressed || ok != step.ok {
				t.Errorf("step %d: got %d, %t, want %d, %t", i, suppressed, ok, step.suppressed, step.ok)
			}
		}
	})
}
