package current

import (
	"testing"
	"time"
)

func TestLongTTLOfOneProfileDoesNotDelayRestarts(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		shared, own time.Duration
		want        DrainTTLs
	}{
		{30 * s, 10 * s, DrainTTLs{30 * s, 30 * s}},
		{30 * s, 60 * s, DrainTTLs{60 * s, 60 * s}},
		{30 * s, 900 * s, DrainTTLs{30 * s, 900 * s}},
		{30 * s, 86400 * s, DrainTTLs{30 * s, 30 * s}},
		{3600 * s, 30 * s, DrainTTLs{3600 * s, 3600 * s}},
	} {
		var got DrainTTLs
		got.add(tt.shared, true)
		if got.add(tt.own, false); got != tt.want {
			t.Errorf("TTLs %v and %v: got %+v, want %+v", tt.shared, tt.own, got, tt.want)
		}
	}
}
