package plans

import (
	"slices"
	"time"

	"meridian/internal/catalogue"
	"meridian/node/members"
)

// maxDependencyPause limits the time between two checks of the dependencies of a held document.
const maxDependencyPause = 15 * time.Second

// retryHeld reloads a service document that is held for a cause which can go away without a
// change to the file. The pause grows with the time that it has been held.
func (pl *Plans) retryHeld() {
	h, l := pl.held.Load(), pl.current.Load()
	awaitsNodes := h != nil && len(h.Rejections) > 0 && len(h.Dangers) == 0 // they may be upgraded
	canPass := awaitsNodes ||
		h.isHeldBy(catalogue.CheckDNSSECKeys, catalogue.CheckParentDS, catalogue.CheckDependencies, catalogue.CheckRefusedPlan)
	if l == nil || l.Rejected == "" || !canPass || !pl.IsPrimary() {
		return
	}
	pause := min(time.Since(h.At)/4, l.Service.DNSSEC.CheckInterval)
	if awaitsNodes || h.isHeldBy(catalogue.CheckDependencies) {
		pause = min(time.Since(h.At)/4+time.Second, maxDependencyPause)
	}
	if l.Provisional() { // the name servers may be refusing queries
		pause = min(pause, settleTime)
	}
	if time.Since(pl.retriedAt) < pause {
		return
	}
	if !awaitsNodes || pl.canAskAgain(h) {
		_, _ = pl.Reload(pl.group.Context()) // Reload reports the error itself
	}
	pl.retriedAt = time.Now()
}

// canAskAgain reports whether the nodes that could not compile a plan are running, or have been forgotten.
// One that is down would not hold the plan.
func (pl *Plans) canAskAgain(h *HeldPlan) bool {
	running, others := pl.rollCall(pl.group.Context()), pl.members.Others()
	return !slices.ContainsFunc(h.Rejections, func(r peerRejection) bool {
		forgotten := !slices.ContainsFunc(others, func(n members.Registration) bool { return n.ID == r.Node })
		return !running[r.Node] && !forgotten
	})
}
