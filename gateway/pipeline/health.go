package pipeline

import (
	"sync"
	"sync/atomic"
	"time"
)

// Thresholds for the share of a pool's members that take requests: below
// shareDown for shareFor the location is unhealthy, at shareUp or above for as
// long it is healthy again.
const (
	shareDown = 50 // percent; less is unhealthy
	shareUp   = 75 // percent; from here on healthy again
	shareFor  = 10 * time.Second
)

// watch applies these thresholds, with hysteresis. Its zero value is healthy.
type watch struct {
	down  atomic.Bool
	mu    sync.Mutex
	since time.Time // since when the share has been beyond the other threshold; zero: it is not
}

// observe records that healthy out of all members take requests, and reports
// whether the pools are down. Without any members they are up.
func (w *watch) observe(healthy, all int, now time.Time) (down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	down = w.down.Load()
	beyond := all > 0 && 100*healthy < shareDown*all
	if down {
		beyond = 100*healthy >= shareUp*all
	}
	switch {
	case !beyond:
		w.since = time.Time{}
	case w.since.IsZero():
		w.since = now
	case now.Sub(w.since) >= shareFor:
		down, w.since = !down, time.Time{}
		w.down.Store(down)
	}
	return down
}

// Observe checks the pools with HealthOfLocation. It is called about once a
// second.
func (p *Pipeline) Observe(now time.Time) {
	g := p.live.Load()
	if g == nil {
		return
	}
	healthy, all := g.set.Share()
	up := 1.0
	if p.watch.observe(healthy, all, now) {
		up = 0
	}
	p.metrics.healthy.Set(up)
}

// Healthy reports whether enough members take requests in the worst of the
// pools with HealthOfLocation: false after 10 s below 50 %, true again after 10
// s at 75 % or more.
func (p *Pipeline) Healthy() bool { return !p.watch.down.Load() }
