package backoff

import (
	"context"
	"fmt"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestTicksAndPolls(t *testing.T) {
	for want, loop := range map[string]func(<-chan struct{}, time.Duration) func(func() bool){
		"[2s 4s]": Ticks, "[0s 2s 4s]": Polls,
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			var got []time.Duration
			start := time.Now()
			for range loop(ctx.Done(), 2*time.Second) {
				got = append(got, time.Since(start))
				Sleep(nil, time.Millisecond) // the work must not shift the schedule
			}
			if fmt.Sprint(got) != want {
				t.Errorf("got %v, want %s", got, want)
			}
		})
	}
}
