package clientconn

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Recycle closes the connections that are opened before delay has passed. Each is closed with a
// response, at a random time during the following spread.
func (g *Group) Recycle(delay, spread time.Duration) { g.recycler.schedule(time.Now(), delay, spread) }

// HandOver closes every connection with its next response, because the gateway's address will move.
func (g *Group) HandOver() { g.handingOver.Store(true) }

// ShouldClose reports whether the response to r must close the connection. If movable is false, the
// client is not asked to go elsewhere now.
func (c *Conn) ShouldClose(r *http.Request, movable bool) bool {
	if g := c.listener.group; movable && (g.recycler.shouldClose(c, time.Now) || g.routeMayMove(c)) {
		g.Recycled.Add(1)
		if !c.abortsOnGoAway(r) {
			return true
		}
		c.quiet.start()
	}
	crowded := c.requests.crowdedAt.Load() != 0 && !c.abortsOnGoAway(r)
	return crowded || c.quiet.overdue() || c.listener.nearlyFull()
}

// recycler decides when client connections are closed. The zero value closes none.
type recycler struct {
	mu     sync.Mutex // held while updating rounds
	rounds atomic.Pointer[[]recycleRound]
}

// recycleRound closes the connections that were opened before start, evenly over spread.
type recycleRound struct {
	start  time.Time
	spread time.Duration
}

// maxRecycleRounds limits the rounds that are pending while a location flaps.
const maxRecycleRounds = 32

// schedule adds a round. Earlier rounds stay in force, so that frequent changes cannot
// postpone them.
func (r *recycler) schedule(now time.Time, delay, spread time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var rounds []recycleRound
	if old := r.rounds.Load(); old != nil {
		rounds = slices.DeleteFunc(slices.Clone(*old), func(o recycleRound) bool { return now.Sub(o.start) > o.spread })
	}
	r.rounds.Store(new(append(rounds[:min(len(rounds), maxRecycleRounds-1)], recycleRound{now.Add(delay), spread})))
}

// shouldClose reports whether it is time to close c. It returns true at most once per
// connection.
func (r *recycler) shouldClose(c *Conn, now func() time.Time) bool {
	rounds := r.rounds.Load()
	if rounds == nil {
		return false
	}
	for _, round := range *rounds {
		if c.opened.Before(round.start) && now().Sub(round.start) >= time.Duration(c.recycleOrder*float64(round.spread)) {
			return !c.askedToClose.Swap(true)
		}
	}
	return false
}
