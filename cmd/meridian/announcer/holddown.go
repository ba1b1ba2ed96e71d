package announcer

import (
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
)

const (
	// After a fault, a route must be wanted without interruption for firstHold. That time doubles with
	// each further fault, until there has been none for faultMemory.
	firstHold   = 3 * time.Second
	longestHold = 5 * time.Minute
	faultMemory = 15 * time.Minute
)

// holdDown is the history of one route. The zero value has none.
type holdDown struct {
	wantedSince time.Time // zero while the node does not want the route
	held        bool      // the route has not been announced since its last fault
	faults      int
	lastFault   time.Time
}

// observe records the node's decision, and returns whether to announce the route. A route that no
// other node announces is never held back. A planned withdrawal, such as a clean stop, is not a fault and
// causes no wait.
func (h *holdDown) observe(now time.Time, r api.BGPRoute) bool {
	if !r.Announce {
		if !h.wantedSince.IsZero() && !r.Planned {
			if now.Sub(h.lastFault) > faultMemory {
				h.faults = 0
			}
			h.held, h.faults, h.lastFault = true, h.faults+1, now
		}
		h.wantedSince = time.Time{}
		return false
	}
	if h.wantedSince.IsZero() {
		h.wantedSince = now
	}
	h.held = h.held && r.Covered && now.Sub(h.wantedSince) < h.period()
	return !h.held
}

func (h *holdDown) period() time.Duration { return backoff.Delay(firstHold, longestHold, h.faults-1) }
