package healthprobe

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"meridian/routing"
)

// watch is a target that is being probed.
type watch struct {
	target Target
	timer  *time.Timer        // calls Monitor.work; nil before the start
	again  atomic.Bool        // probe now
	cancel context.CancelFunc // ends its probes

	working sync.Mutex // guards plan and slot
	plan    schedule
	slot    time.Time // of the next probe

	// guarded by Monitor.mu
	tracker  Tracker
	last     Result
	trouble  Result    // the last probe, if inconclusive; else zero
	observed time.Time // when the last result counted; zero if none has since the start or the last freeze
	known    time.Time // like observed, but preserved across freezes and restarts
	prompted time.Time // when Suspect or Recheck last started a probe
	reached  bool      // a probe has succeeded since the start
	outage   outageEvidence
	features [featureCount]feature
	added    bool // it has to pass a probe before it gets clients

	hidden       bool // it may be in this location, and cannot be probed from here
	contradicted bool // other locations reach it, although this node never has
	refuted      bool // other locations get a response that fails the check, which this node cannot see
	reprobing    bool // evidence against the doubt has started a probe
	doubted      bool // its silence may be a fault of this location

	silentProbes int       // the number of probes since its last response
	silentSince  time.Time // start of the first of those since its location came back into contact

	standbyFrom time.Time // a probe from this time on can begin the standby; zero if that is not allowed
	resumed     time.Time // when the standby was last ended
	skipped     uint64    // counts the slots that may be skipped
	pace        Pace
	confirming  bool // a failed or slow probe is being repeated

	counted census // what it adds to watchSet.census

	addresses []addressWatch // with Target.EachAddress, in ascending order
}

// census is w's part of the census.
func (w *watch) census() census {
	switch {
	case w.tracker.health == routing.Down:
		return census{}
	case w.last.unanswered():
		return census{alive: 1, unanswered: 1}
	default:
		return census{alive: 1}
	}
}

// watchSet holds the targets of a Monitor, whose lock guards it.
type watchSet struct {
	byID   map[TargetID]*watch
	sorted []*watch // by ID
	listed []*watch // in the order of SetTargets
	census census

	byPeers map[string][]*watch     // by Target.Peers
	passed  map[serverKey]time.Time // when each server was last known to work
}

// recount updates the census after w changed. The lock is held.
func (s *watchSet) recount(w *watch) {
	now := w.census()
	s.census.alive += now.alive - w.counted.alive
	s.census.unanswered += now.unanswered - w.counted.unanswered
	w.counted = now
}

// retire stops a watch. Its worker exits asynchronously, and Shutdown waits for it. The
// caller must hold the lock.
func (s *watchSet) retire(w *watch) {
	w.cancel()
	s.census.alive -= w.counted.alive
	s.census.unanswered -= w.counted.unanswered
	w.counted = census{}
}
