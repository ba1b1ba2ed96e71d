package plans

import (
	"context"
	"reflect"
	"time"

	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/support/lifecycle"
)

// recompileFailure holds the inputs and the reason of a failed recompilation.
type recompileFailure struct {
	inputs *current.Generation // only its version, gateways and secrets are set
	reason string
}

// RecompileError returns the reason why the active plan could not be recompiled with
// the current gateways and secrets. It returns "" unless that was tried and failed.
func (pl *Plans) RecompileError() string {
	l := pl.current.Load()
	if l == nil || pl.compiler.UpToDate(l.Generation) {
		return ""
	}
	if f := pl.failedRecompile(l.Generation); f != nil {
		return f.reason
	}
	return ""
}

// failedRecompile returns the failure of an attempt to compile g with exactly the
// current gateways and secrets, or nil if there was none.
func (pl *Plans) failedRecompile(g *current.Generation) *recompileFailure {
	f := pl.recompileErr.Load()
	if f == nil || f.inputs.Version.Hash != g.Version.Hash || !pl.compiler.UpToDate(f.inputs) {
		return nil
	}
	return f
}

// recompile compiles the active plan again with the current gateways and secrets.
// It returns how long the compilation took.
func (pl *Plans) recompile(ctx context.Context) (took time.Duration) {
	if pl.lock(ctx) != nil {
		return 0
	}
	defer pl.unlock()
	before := pl.current.Load()
	if before == nil || pl.compiler.UpToDate(before.Generation) || pl.failedRecompile(before.Generation) != nil || pl.isClosed() {
		return 0
	}
	with, start := pl.compiler.Inputs(before.Generation), time.Now()
	g, err := pl.compiler.Compile(before.Bundle, before.Source, before.Version, before.Generation)
	took = time.Since(start)
	if err != nil { // the plan compiled before and registry changes only cause warnings, so a secret is the cause
		if last := pl.recompileErr.Swap(&recompileFailure{with, current.RedactedError(err)}); last == nil || last.reason != current.RedactedError(err) {
			pl.log.Error("plan not recompiled", "serial", before.Serial, "reason", current.RedactedError(err))
			pl.event(catalogue.PlanNotRenewed, "plan", "plan %d could not be recompiled with the current secrets, so the previous values remain in use: %s", before.Serial, current.RedactedError(err))
		}
		return took
	}
	pl.recompileErr.Store(nil)
	pl.opts.Serve(g, before.Durable, before.Rejected)
	return took
}

// FollowGateways recompiles the plan if the registered gateways have changed.
func (pl *Plans) FollowGateways(registered []configs.Gateway) {
	before := pl.compiler.Gateways()
	if !reflect.DeepEqual(before, registered) && len(before)+len(registered) > 0 {
		pl.compiler.SetGateways(registered)
		if pl.gatewayChanges.Add(1) == 1 {
			pl.group.Go(func() {
				for batch := int64(1); batch > 0; batch = pl.gatewayChanges.Add(-batch) {
					pl.recompileAndPause(pl.group.Context())
				}
			})
		}
	}
}

// recompileAndPause recompiles the plan. In a large cluster it then waits, so that further
// changes of the gateways are applied together.
func (pl *Plans) recompileAndPause(ctx context.Context) {
	took := pl.recompile(ctx)
	if pause := members.BatchInterval(len(pl.compiler.Gateways())); pause > 0 {
		backoff.Sleep(ctx.Done(), max(pause, lifecycle.Cooldown(took)))
	}
}
