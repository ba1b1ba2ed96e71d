package plans

import (
	"context"
	"errors"
	"maps"
	"time"

	"meridian/cluster"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/declare/plans/primary"
)

// maxDependencyPause limits the time between two checks of the dependencies of a held document.
const maxDependencyPause = 15 * time.Second

// retryHeld reloads a service document that is held for a cause which can go away without a
// change to the file. The pause grows with the time that it has been held.
func (ld *Loader) retryHeld() {
	h, l := ld.failures.held.Load(), ld.o.Publisher.Load()
	awaitsNodes := h != nil && len(h.Rejections) > 0 && len(h.Dangers) == 0 // they may be upgraded
	canPass := awaitsNodes ||
		h.isHeldBy(catalogue.CheckDNSSECKeys, catalogue.CheckParentDS, catalogue.CheckDependencies, catalogue.CheckRefusedPlan,
			catalogue.CheckMajority)
	if l == nil || l.Rejected == "" || !canPass || !ld.role.IsPrimary() {
		return
	}
	pause := min(time.Since(h.At)/4, l.Service.DNSSEC.CheckInterval)
	if awaitsNodes || h.isHeldBy(catalogue.CheckDependencies, catalogue.CheckMajority) {
		pause = min(time.Since(h.At)/4+time.Second, maxDependencyPause)
	}
	if l.Provisional() { // the name servers may be refusing queries
		pause = min(pause, primary.SettleTime)
	}
	if time.Since(ld.retriedAt) < pause {
		return
	}
	if !awaitsNodes || ld.peers.canAskAgain(h) {
		_, _ = ld.Reload(ld.o.Group.Context()) // Reload reports the error itself
	}
	ld.retriedAt = time.Now()
}

// retryAfterLoss reloads a service document that is held because of lost nodes, when those are back.
// It does so once, because the plan may kill them again.
func (ld *Loader) retryAfterLoss() {
	lost, h, l := ld.peers.lost.Load(), ld.failures.held.Load(), ld.o.Publisher.Load()
	if lost == nil || lost.attempts >= crashloop.MaxCrashes || time.Since(lost.at) < lostRetryDelay {
		return
	}
	if l == nil || l.Rejected == "" || !h.isHeldBy(catalogue.CheckNodeLost) || !ld.role.IsPrimary() {
		return
	}
	missing, gossip := maps.Clone(lost.nodes), ld.o.Members.Gossip()
	ld.peers.dropDeparted(missing)
	maps.DeleteFunc(missing, func(id cluster.NodeID, _ bool) bool { return gossip[id].State == cluster.Alive })
	if len(missing) == 0 {
		ld.peers.rememberLost(lost.hash, lost.nodes, nil) // delays the next attempt if this one does not reach the other nodes
		_, _ = ld.Reload(ld.o.Group.Context())            // Reload reports the error itself
	}
}

// retryRejected reloads a rejected document. It retries for a few seconds while other
// nodes reject it, because a new secret may not have reached them yet.
func (ld *Loader) retryRejected() {
	for _, pause := range [...]time.Duration{0, 200 * time.Millisecond, time.Second, 5 * time.Second} {
		if !backoff.Sleep(ld.lock.closed, pause) {
			return
		}
		_, err := ld.Reload(context.Background()) // Reload reports the error itself
		if held, ok := errors.AsType[*HeldPlan](err); !ok || len(held.Rejections) == 0 {
			return
		}
	}
}
