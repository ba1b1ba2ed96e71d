package plans

import (
	"cmp"
	"context"

	"meridian/internal/catalogue"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// callerKey is the context key for the Caller of a changeRequest.
type callerKey struct{}

// checkLockout fails if the person or workload that applies g would be unable to undo it.
func (ck *checker) checkLockout(ctx context.Context, before *snapshot.Live, g *snapshot.Generation) []safety.Violation {
	if before == nil {
		return nil
	}
	forwarded, _ := ctx.Value(callerKey{}).(string)
	if name, locked := ck.o.LocksOut(cmp.Or(forwarded, ck.o.Caller(ctx)), before.Service, g.Service); locked {
		return []safety.Violation{{Rule: catalogue.CheckLockout, Text: "with this plan, " + name +
			" is no longer an unrestricted administrator and cannot undo it; check the access section"}}
	}
	return nil
}
