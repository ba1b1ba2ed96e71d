package observer

import (
	"testing"
	"time"

	"meridian/healthprobe"
	"meridian/routing"
)

func TestRowPause(t *testing.T) {
	row := func(health routing.Health, abstains bool) healthprobe.Row {
		return healthprobe.Row{Abstains: abstains, Entries: []healthprobe.Entry{{Health: health}}}
	}
	for name, tt := range map[string]struct {
		sent, next healthprobe.Row
		want       time.Duration
	}{
		"new target":           {healthprobe.Row{}, row(routing.Up, false), 5 * time.Second},
		"failure":              {row(routing.Up, false), row(routing.Down, false), time.Second},
		"vote withdrawn":       {row(routing.Down, false), row(routing.Down, true), time.Second},
		"failure without vote": {row(routing.Up, true), row(routing.Down, true), 5 * time.Second},
	} {
		if small, large := rowPause(tt.next, tt.sent, 9), rowPause(tt.next, tt.sent, 60); small != 0 || large != tt.want {
			t.Errorf("%s: got %v with 9 voters and %v with 60, want 0s and %v", name, small, large, tt.want)
		}
	}
}
