package gateway

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestLeaveWaitsLongerWhileRequestsArrive(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct{ extra, lastRequest, want time.Duration }{
		{0, time.Hour, 35 * s},
		{250 * s, 0, 35 * s},
		{250 * s, 10 * s, 65 * s},
		{250 * s, 70 * s, 125 * s},
		{250 * s, time.Hour, 285 * s},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			began := time.Now()
			requests := func() uint64 { return uint64(min(time.Since(began), tt.lastRequest)) }
			if err := awaitClients(t.Context(), nil, 35*s, tt.extra, requests); err != nil || time.Since(began) != tt.want {
				t.Errorf("%+v: got %v, error %v", tt, time.Since(began), err)
			}
		})
	}
}
