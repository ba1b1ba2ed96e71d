package gateway

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestLeaveWaitsLongerWhileRequestsArrive(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct{ least, extra, lastRequest, want time.Duration }{
		{7 * s, 0, time.Hour, 7 * s},
		{7 * s, 250 * s, 0, 30 * s},
		{7 * s, 250 * s, 10 * s, 60 * s},
		{35 * s, 250 * s, 0, 35 * s},
		{35 * s, 250 * s, 70 * s, 125 * s},
		{35 * s, 250 * s, time.Hour, 285 * s},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			began := time.Now()
			requests := func() uint64 { return uint64(min(time.Since(began), tt.lastRequest)) }
			if err := awaitClients(t.Context(), nil, tt.least, tt.extra, requests); err != nil || time.Since(began) != tt.want {
				t.Errorf("%+v: got %v, error %v", tt, time.Since(began), err)
			}
		})
	}
}
