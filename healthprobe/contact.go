package healthprobe

import (
	"time"

	"meridian/internal/network/arrivals"
	"meridian/routing"
)

// Probes time out in the same way whether the other locations or this node have lost their
// network. DNS queries tell the two cases apart, because they keep arriving only in the first.

// queryEvidence is how long a query shows that this node's network works.
const queryEvidence = time.Minute

// reachedFromInternet reports whether queries take the place of the references for a failed probe
// of w. That applies only while a location is silent, because the references may have been lost with it.
func (v *vantage) reachedFromInternet(w *watch, a *attempt) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	since, last := w.tracker.failingSince(a.At), v.opt.LastQueries().AnyPublic()
	if since.Before(a.At) { // a query during a later probe may follow the return of this node's network
		last = a.queries.AnyPublic()
	}
	return v.around.Silent && !v.opt.RequireReference && last.After(since) && time.Since(last) < queryEvidence
}

// routeWithdrawn reports whether a missing route to w is a failure of the target rather
// than a fault of this machine: there was a route before, and a location has fallen silent.
func (v *vantage) routeWithdrawn(w *watch) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.around.Silent && w.reached
}

// outageEvidence records whether the current outage of a target may have been this node's own.
type outageEvidence struct {
	provisional    bool // only a minority of locations found the target down
	confirmed      bool // a majority of several locations found it down
	queriesStopped bool // this node got queries before the outage, but none during it
	// ownLoss is when the vote was last in doubt while the others found this location down.
	ownLoss time.Time
}

// wasOwnOutage reports whether the outage of w that ends now was a loss of this node's network. The lock is held.
func (v *vantage) wasOwnOutage(w *watch, now time.Time) bool {
	// An outage can end before the quorum has seen it, if this node's network returns during the last probe.
	unseen := v.around.Silent && !w.outage.confirmed && now.Sub(w.tracker.since) < spreadTime
	cutOff := (w.outage.provisional || unseen) && w.outage.queriesStopped
	return cutOff || now.Sub(w.outage.ownLoss) < w.target.Check.DetectionTime()
}

// weighOutage updates w.outage before the tracker sees a result. When an outage ends that
// was this node's own, the target is not held. Otherwise, a region that returns would keep
// the regions that had taken over its clients out of its answers. The lock is held.
func (v *vantage) weighOutage(w *watch, a attempt, now time.Time) {
	since := w.tracker.failingSince(a.At)
	switch {
	case a.OK():
		if w.tracker.health == routing.Down && v.wasOwnOutage(w, now) {
			w.tracker.dismissOutage()
			v.cutOffUntil = now
		}
		w.reached, w.outage = w.reached || !a.inferred, outageEvidence{}
	case w.tracker.health != routing.Down:
		last := arrivals.Latest(a.queries.Remote, v.arrived().queries.Remote)
		w.outage = outageEvidence{queriesStopped: a.unanswered() && !last.IsZero() && !last.After(since)}
	case a.Answered, a.queries.Remote.After(since): // a query during the probe may follow the recovery
		w.outage.queriesStopped = false
	}
}
