package drill

import (
	"testing"
	"time"
)

func TestFlappingSignalLeavesRoomForTheEnd(t *testing.T) {
	now := time.Now()
	r := NewRecorder("d", "n", "west", nil, now)
	for range 2 * maxMarks {
		r.Mark(now, Mark{Kind: SignalRed, By: SignalBy("errors")}, Counts{})
	}
	r.Mark(now, Mark{Kind: Lifted}, Counts{})
	if marks := r.Log().Marks; len(marks) < maxMarks/2 || marks[len(marks)-1].Kind != Lifted {
		t.Errorf("got %d marks that end with %+v, want the signals and then the end", len(marks), marks[len(marks)-1])
	}
}
