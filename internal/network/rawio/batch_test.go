package rawio

import (
	"testing"
	"time"
)

func TestBatcherYieldsOnlyWhenBusy(t *testing.T) {
	b, now := NewBatcher(), time.Duration(0)
	for _, c := range []struct {
		pause time.Duration
		want  bool
	}{{time.Second, false}, {b.gap - 1, true}, {b.gap - 1, true}, {b.gap, false}, {0, true}} {
		now += c.pause
		if got := b.busy(now); got != c.want {
			t.Errorf("after a pause of %v: got %v, want %v", c.pause, got, c.want)
		}
	}
}
