package duration_test

import (
	"testing"
	"time"

	"meridian/internal/text/duration"
)

func TestShort(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", 5 * time.Second: "5s", 10 * time.Minute: "10m", time.Hour: "1h", 90 * time.Minute: "1h30m",
		time.Hour + time.Second: "1h0m1s", 20 * time.Hour: "20h",
	} {
		if got := duration.Short(d); got != want {
			t.Errorf("%d: got %s, want %s", d, got, want)
		}
	}
}
