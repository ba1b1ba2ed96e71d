package healthprobe

import (
	"cmp"
	"fmt"
	"time"

	"meridian/internal/backoff"
)

// HoldDown damps a flapping target:
//
//   - A target that goes down within Memory of its last recovery has flapped, and
//     its level rises by one. After it has been up for longer than Memory, the
//     level resets to 0.
//   - A clean shutdown, the time before a target is first up, and an outage that
//     the other observers did not see are ignored.
//   - At level 0 there is no hold-down: `rise` successes bring a target back.
//   - At level k > 0, its probes must also succeed without interruption for
//     Start × 2^(k-1), capped at Most.
//
// Because any failure restarts the wait, a target whose probes alternate comes back
// once and then stays down until it is stable. The zero HoldDown selects the defaults.
type HoldDown struct {
	Start  time.Duration // 1s .. 1h; default 30s
	Most   time.Duration // Start .. 24h; default 10m
	Memory time.Duration // 1s .. 24h; default 10m
	Off    bool          // no hold-down at any level
}

func (h HoldDown) orDefaults() HoldDown {
	h.Start = cmp.Or(h.Start, 30*time.Second)
	h.Most = cmp.Or(h.Most, max(10*time.Minute, h.Start))
	h.Memory = cmp.Or(h.Memory, 10*time.Minute)
	return h
}

func (h HoldDown) validate() error {
	h = h.orDefaults()
	if h.Start < time.Second || h.Start > time.Hour {
		return fmt.Errorf("hold-down start %v: must be between 1s and 1h", h.Start)
	}
	if h.Most < h.Start || h.Most > 24*time.Hour {
		return fmt.Errorf("hold-down maximum %v: must be between the start value (%v) and 24h", h.Most, h.Start)
	}
	if h.Memory < time.Second || h.Memory > 24*time.Hour {
		return fmt.Errorf("hold-down memory %v: must be between 1s and 24h", h.Memory)
	}
	return nil
}

// maxLevel limits the level; the hold-down reaches its maximum long before.
const maxLevel = 20

// quiet returns how long probes must succeed without interruption at a level.
func (h HoldDown) quiet(level int) time.Duration {
	h = h.orDefaults()
	if level <= 0 || h.Off {
		return 0
	}
	return backoff.Delay(h.Start, h.Most, level-1)
}

// next is the level of a target that goes down at now. wentUp is when it last
// came back from down; zero if it never did.
func (h HoldDown) next(level int, wentUp, now time.Time) int {
	if wentUp.IsZero() || now.Sub(wentUp) > h.orDefaults().Memory {
		return 0
	}
	return min(level+1, maxLevel)
}
