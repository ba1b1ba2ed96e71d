package plans

import (
	"context"

	"meridian/node/current"
	"meridian/node/current/safety"
)

// DNSSEC runs the safety checks for plans that start or stop signing a zone. before is nil
// if there is no earlier plan.
type DNSSEC interface {
	// PrepareSigning also gives all name servers the keys that next needs, unless dryRun is set.
	PrepareSigning(ctx context.Context, before, next *current.Generation, bypass []string, dryRun bool) []safety.Violation
	CheckUnsigning(ctx context.Context, before, next *current.Generation, bypass []string) []safety.Violation
	// Accept is called before a plan that has passed the safety checks is committed.
	Accept(ctx context.Context, before, next *current.Generation) []safety.Violation
}

// checkDNSSEC runs the DNSSEC checks. It creates no keys for a plan that is held.
func (pl *Plans) checkDNSSEC(ctx context.Context, before, g *current.Generation, bypass []string, dryRun bool) []safety.Violation {
	dangers := pl.opts.DNSSEC.CheckUnsigning(ctx, before, g, bypass)
	dangers = append(dangers, pl.opts.DNSSEC.PrepareSigning(ctx, before, g, bypass, dryRun || len(dangers) > 0)...)
	if dryRun || len(dangers) > 0 {
		return dangers
	}
	return pl.opts.DNSSEC.Accept(ctx, before, g)
}
