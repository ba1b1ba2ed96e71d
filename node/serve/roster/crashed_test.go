package roster

import (
	"testing"
	"time"

	"meridian/routing"
)

func TestCrashDetector(t *testing.T) {
	// Each character is one second, in which the gateway is reachable (.), the gateway is
	// missing (g), or its whole location is missing (L).
	for _, tt := range []struct{ name, seconds, want string }{
		{"crash and restart", ".ggggggg.g", "......XX.."},
		{"partition", ".ggLLLLLLLLggg.", "..............."},
		{"crash before a partition", "ggggggLLgg", ".....XXXXX"},
		{"crash during a partition", "LLLLLLgggggg", "..........XX"},
	} {
		var d crashDetector
		got := ""
		for i, state := range tt.seconds {
			missing := map[string]routing.LocationName{}
			if state != '.' {
				missing["pod"] = "eu"
			}
			d = d.next(time.Unix(int64(i), 0), missing, map[routing.LocationName]bool{"us": true, "eu": state != 'L'})
			got += map[bool]string{true: "X", false: "."}[d.crashed["pod"]]
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
