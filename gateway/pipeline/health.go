package pipeline

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/backend"
)

// Health thresholds for the share of a pool's members that accept requests. The
// location becomes unhealthy after the share has been below shareDown for shareFor, and
// healthy again after it has been at least shareUp for the same time.
const (
	shareDown = 50 // percent; less is unhealthy
	shareUp   = 75 // percent; from here on healthy again
	shareFor  = 10 * time.Second
)

// watch applies these thresholds, with hysteresis. Its zero value is healthy.
type watch struct {
	down  atomic.Bool
	mu    sync.Mutex
	since time.Time // when the share crossed the threshold for changing state; zero if it has not
}

// observe records how many members are healthy out of the total, and reports whether
// the pools are down. Pools without members count as up.
func (w *watch) observe(healthy, all int, now time.Time) (down bool) {
	return w.observeFor(shareFor, healthy, all, now)
}

// observeFor is like observe, with another duration than shareFor. Recovery never takes longer than that.
func (w *watch) observeFor(duration time.Duration, healthy, all int, now time.Time) (down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	down = w.down.Load()
	beyond := all > 0 && 100*healthy < shareDown*all
	if down {
		beyond, duration = 100*healthy >= shareUp*all, min(duration, shareFor)
	}
	switch {
	case !beyond:
		w.since = time.Time{}
	case w.since.IsZero():
		w.since = now
	case now.Sub(w.since) >= duration:
		down, w.since = !down, time.Time{}
		w.down.Store(down)
	}
	return down
}

const (
	// trafficWindow is roughly how many of the latest requests decide whether a pool
	// is in use.
	trafficWindow = 1000
	// trafficShare is the share of these requests from which a pool is in use.
	trafficShare = 0.1
)

// traffic finds out which pools are in use where the plan does not show it.
// Requests are forgotten as newer ones arrive and not with time, so a gateway
// that is withdrawn from DNS keeps being judged by the pools that it last used.
type traffic struct {
	mu    sync.Mutex
	pools map[string]poolTraffic // by name in lower case
}

type poolTraffic struct {
	total  uint64  // Target.Requests at the last call
	recent float64 // exponentially weighted
}

// used returns the pools that the health of the gateway depends on now.
func (t *traffic) used(set *backend.Set, pools []healthPool) (out []*backend.Target) {
	t.mu.Lock()
	defer t.mu.Unlock()
	targets, added := make([]*backend.Target, len(pools)), make([]float64, len(pools))
	next, allAdded, allRecent := make(map[string]poolTraffic, len(pools)), 0.0, 0.0
	for i, p := range pools {
		targets[i], _ = set.Find(p.name)
		total := targets[i].Requests()
		added[i] = float64(total - min(total, t.pools[p.name].total))
		allAdded += added[i]
		next[p.name] = poolTraffic{total: total}
	}
	for i, p := range pools {
		recent := t.pools[p.name].recent*math.Exp(-allAdded/trafficWindow) + added[i]
		next[p.name] = poolTraffic{next[p.name].total, recent}
		allRecent += recent
	}
	t.pools = next
	for i, p := range pools {
		if !p.byTraffic || next[p.name].recent > trafficShare*allRecent {
			out = append(out, targets[i])
		}
	}
	return out
}

// worstShare returns the numbers of healthy and of all members of the worst pool.
func worstShare(pools []*backend.Target, now time.Time) (healthy, all int) {
	for _, pool := range pools {
		if h, n := pool.Share(now); all == 0 || h*all < healthy*n {
			healthy, all = h, n
		}
	}
	return healthy, all
}

// Observe checks the pools with HealthOfLocation that this gateway uses. It is
// called about once a second.
func (p *Pipeline) Observe(now time.Time) {
	g := p.live.Load()
	if g == nil {
		return
	}
	p.services.observe(g, !p.Healthy(), now)
	healthy, all := worstShare(p.traffic.used(g.set, g.health), now)
	up := 1.0
	if p.watch.observe(healthy, all, now) {
		up = 0
	}
	p.metrics.healthy.Set(up)
}

// Healthy reports whether enough members take requests in the worst of the
// pools with HealthOfLocation that this gateway uses: false after 10 s below
// 50 %, true again after 10 s at 75 % or more.
func (p *Pipeline) Healthy() bool { return !p.watch.down.Load() }
