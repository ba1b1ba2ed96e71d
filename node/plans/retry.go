package plans

import (
	"time"

	"meridian/node/current/safety"
)

// maxDependencyPause limits the time between two checks of the dependencies of a held document.
const maxDependencyPause = 15 * time.Second

// retryHeld reloads a service document that is held for a cause which can go away without a
// change to the file. The pause grows with the time that it has been held.
func (pl *Plans) retryHeld() {
	h, l := pl.held.Load(), pl.current.Load()
	if l == nil || l.Rejected == "" || !h.isHeldBy(safety.RuleDNSSECKeys, safety.RuleParentDS, safety.RuleDependencies, safety.RuleRefused) || !pl.IsPrimary() {
		return
	}
	pause := min(time.Since(h.At)/4, l.Service.DNSSEC.CheckInterval)
	if h.isHeldBy(safety.RuleDependencies) {
		pause = min(time.Since(h.At)/4+time.Second, maxDependencyPause)
	}
	if l.Provisional() { // the name servers may be refusing queries
		pause = min(pause, settleTime)
	}
	if time.Since(pl.retriedAt) >= pause {
		_, _ = pl.Reload(pl.group.Context()) // Reload reports the error itself
		pl.retriedAt = time.Now()
	}
}
