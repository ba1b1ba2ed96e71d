package plans

import (
	"context"
	"slices"
	"time"

	"meridian/node/current"
	"meridian/node/current/safety"
)

// DNSSEC runs the safety checks for plans that start or stop signing a zone. before is nil
// if there is no earlier plan.
type DNSSEC interface {
	// PrepareSigning also gives all name servers the keys that next needs, unless dryRun is set.
	PrepareSigning(ctx context.Context, before, next *current.Generation, bypass []string, dryRun bool) []safety.Violation
	CheckUnsigning(ctx context.Context, before, next *current.Generation, bypass []string) []safety.Violation
}

// checkDNSSEC runs both DNSSEC checks. It creates no keys for a plan that is held.
func (pl *Plans) checkDNSSEC(ctx context.Context, before, g *current.Generation, bypass []string, dryRun bool) []safety.Violation {
	dangers := pl.opts.DNSSEC.CheckUnsigning(ctx, before, g, bypass)
	return append(dangers, pl.opts.DNSSEC.PrepareSigning(ctx, before, g, bypass, dryRun || len(dangers) > 0)...)
}

// retryHeldByDNSSEC reloads a service document that a DNSSEC check has held, because the
// cause goes away without a change to the file. The pause grows to dnssec.checkInterval.
func (pl *Plans) retryHeldByDNSSEC() {
	h, l := pl.held.Load(), pl.current.Load()
	if h == nil || l == nil || l.Rejected == "" || !pl.IsPrimary() || !slices.ContainsFunc(h.Dangers, func(v safety.Violation) bool {
		return v.Rule == safety.RuleDNSSECKeys || v.Rule == safety.RuleParentDS
	}) {
		return
	}
	pause := min(time.Since(h.At)/4, l.Service.DNSSEC.CheckInterval)
	if l.Provisional() { // the name servers may be refusing queries
		pause = min(pause, settleTime)
	}
	if time.Since(pl.retriedAt) >= pause {
		pl.retriedAt = time.Now()
		_, _ = pl.Reload(pl.group.Context()) // Reload reports the error itself
	}
}
