package healthprobe

import (
	"slices"
	"time"

	"meridian/routing"
)

// A lenient check accepts responses that are normal for some servers and a fault for others: a 404 for /,
// or a certificate for another name. Such a response fails if the target used to do better, and a working
// peer still does. A change that reaches all peers is therefore accepted. If this node reaches no peer, as with
// private backends, the 404 fails if clients get it too.

// The features that a lenient check does not require.
const (
	rootPage = iota
	certificateName
	featureCount
)

// forgetFeature is how long a target must be up without a feature until that is normal for it.
const forgetFeature = time.Hour

// feature is the history of one feature at one target.
type feature struct {
	Had     bool      `json:"had,omitempty"`
	Has     bool      `json:"has,omitempty"` // in the latest response that met the check
	missing time.Time // start of the first probe that has not found it since
}

// RootStatuses returns the statuses that a check without a path accepts from /.
func RootStatuses() []StatusRange { return []StatusRange{{200, 399}, {401, 401}, {403, 404}} }

// shows reports whether r, or one of its addresses, has a feature that matters for t.
func (t *Target) shows(kind int, r Result) bool {
	switch {
	case len(r.Addresses) > 0:
		return slices.ContainsFunc(r.Addresses, func(a Result) bool { return a.OK() && t.shows(kind, a) })
	case kind == rootPage:
		return r.Status != 404
	}
	covered := func(name string) bool { return r.certificates[0].VerifyHostname(name) == nil }
	return len(t.Names) > 0 && len(r.certificates) > 0 && (covered(t.serverName()) || slices.ContainsFunc(t.Names, covered))
}

// requireFeatures turns a success into a failure if the target has lost a feature.
func (m *Monitor) requireFeatures(w *watch, r Result) Result {
	if !r.OK() {
		return r
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &w.target.Check
	if c.Path == "/" && slices.Equal(c.Ranges, RootStatuses()) && m.hasLost(w, rootPage, r) {
		r.Reason = ReasonStatus
		r.Detail = "status 404, but / used to exist here; if that is intended, set path"
	}
	if m.hasLost(w, certificateName, r) && len(r.certificates) > 0 {
		r.Reason = ReasonTLSNameMismatch
		r.Detail = clip("the certificate is no longer valid for " + w.target.serverName())
	}
	return r
}

// hasLost records whether r shows a feature, and reports whether its absence is a failure. The lock is held.
func (m *Monitor) hasLost(w *watch, kind int, r Result) bool {
	f := &w.features[kind]
	if w.target.shows(kind, r) {
		*f = feature{Had: true, Has: true}
		return false
	}
	if f.Has {
		f.Has, f.missing = false, r.At
	} else if f.missing.IsZero() { // it was already missing before this node started
		f.missing = r.At.Add(-w.target.Check.Interval)
	}
	missingFor := r.At.Sub(f.missing)
	if w.tracker.health == routing.Up && min(missingFor, r.At.Sub(w.tracker.since)) > forgetFeature {
		f.Had = false
	}
	if !f.Had || m.opt.ResponsesSince == nil {
		return f.Had && m.peerHas(w, kind)
	}
	served, notFound := m.opt.ResponsesSince(w.target.ID, f.missing)
	if f.Had = !served; served || missingFor < w.target.Check.Interval/2 {
		return false // requests have until the next probe to succeed
	}
	isReached := func(peer *watch) bool { return peer != w && peer.reached }
	alone := !slices.ContainsFunc(m.watches.byPeers[w.target.Peers], isReached)
	return kind == rootPage && notFound && alone || m.peerHas(w, kind)
}

// peerHas reports whether a working peer of w has a feature. It probes those whose result may be outdated,
// so that a simultaneous change of all servers is noticed before w goes down. The lock is held.
func (m *Monitor) peerHas(w *watch, kind int) (found bool) {
	for _, peer := range m.watches.byPeers[w.target.Peers] {
		if peer.features[kind].Has && !peer.tracker.votesDown() {
			if found = true; !w.tracker.votesDown() || peer.onStandby() {
				peer.promptEvery(peer.target.Check.Interval)
			}
		}
	}
	return found
}
