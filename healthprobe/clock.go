package healthprobe

import (
	"crypto/tls"
	"time"

	"meridian/routing"
)

// detailClockDisputed explains a probe that succeeded by the clocks of only half of the nodes.
const detailClockDisputed = "the certificate is valid by the clocks of some nodes, but not by this node's; synchronize the clocks"

// verifyDated checks the certificate by this node's clock. If that fails, it accepts a
// certificate that is valid at the cluster's time, or marks the exchange if the nodes disagree.
// The probe then continues, because any other failure is conclusive.
func (p *NetProber) verifyDated(x *exchange, state tls.ConnectionState) error {
	now := time.Now()
	err := p.verify(x.target, state, now)
	if err == nil || p.opt.ClusterTime == nil {
		return err
	}
	validAt := func(t time.Time) bool { return !t.Equal(now) && p.verify(x.target, state, t) == nil }
	earliest, latest := p.opt.ClusterTime(now)
	early, late := validAt(earliest), validAt(latest)
	if !early && !late {
		return err
	}
	x.clockDisputed = early != late
	return nil
}

// endDisputedOutage turns a disputed success into a success while the target is down. An
// inconclusive result keeps the status, so the dates alone would keep a repaired target down.
func (m *Monitor) endDisputedOutage(w *watch, r Result) Result {
	if r.Reason != ReasonLocal || r.Detail != detailClockDisputed {
		return r
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.tracker.health == routing.Down {
		r.Reason = ReasonOK
	}
	return r
}
