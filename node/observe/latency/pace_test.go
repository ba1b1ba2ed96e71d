package latency

import (
	"testing"
	"time"
)

func TestPacer(t *testing.T) {
	for _, test := range []struct {
		name        string
		size        int
		routes      bool // every round changes routes
		least, most int  // versions in an hour
	}{
		{"small table", smallTable, false, 240, 240},
		{"medium table with moves", 1 << 20, true, 240, 240},
		{"largest table with moves", 12 << 20, true, 29, 33},
		{"largest table without moves", 12 << 20, false, 4, 5},
	} {
		var p pacer
		versions, start := 0, time.Unix(1e9, 0)
		for now := start; now.Sub(start) < time.Hour; now = now.Add(testInterval) {
			if p.mayPublish(now) && (test.routes || p.refreshDue(now)) {
				p.published(now, test.size)
				versions++
			}
		}
		if versions < test.least || versions > test.most {
			t.Errorf("%s: got %d versions in an hour, want %d to %d", test.name, versions, test.least, test.most)
		}
	}
}
