package plans

import (
	"context"
	"reflect"
	"sync/atomic"
	"time"

	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
)

// Recompiler keeps the active plan up to date with the secrets and the registered gateways.
type Recompiler struct {
	o        *Options
	lock     *loadLock
	failures *Failures
	follower *Follower
	loader   *Loader

	recompileErr   atomic.Pointer[recompileFailure]
	gatewayChanges atomic.Int64 // calls of FollowGateways that are not handled yet
}

// recompileFailure holds the inputs and the reason of a failed recompilation.
type recompileFailure struct {
	inputs *snapshot.Generation // only its version, gateways and secrets are set
	reason string
}

// RecompileError returns the reason why the active plan could not be recompiled with
// the current gateways and secrets. It returns "" unless that was tried and failed.
func (rc *Recompiler) RecompileError() string {
	l := rc.o.Publisher.Load()
	if l == nil || rc.o.Compiler.UpToDate(l.Generation) {
		return ""
	}
	if f := rc.failedRecompile(l.Generation); f != nil {
		return f.reason
	}
	return ""
}

// failedRecompile returns the failure of an attempt to compile g with exactly the
// current gateways and secrets, or nil if there was none.
func (rc *Recompiler) failedRecompile(g *snapshot.Generation) *recompileFailure {
	f := rc.recompileErr.Load()
	if f == nil || f.inputs.Version.Hash != g.Version.Hash || !rc.o.Compiler.UpToDate(f.inputs) {
		return nil
	}
	return f
}

// recompile compiles the active plan again with the current gateways and secrets.
// It returns how long the compilation took.
func (rc *Recompiler) recompile(ctx context.Context) (took time.Duration) {
	var cause error
	l := rc.o.Publisher.Load()
	if l != nil && !rc.o.Compiler.SecretsUpToDate(l.Generation) && rc.failedRecompile(l.Generation) == nil {
		cause = errRetry // a revocation must not wait for a trial
	}
	if rc.lock.acquireFor(ctx, cause) != nil {
		return 0
	}
	defer rc.lock.release()
	before := rc.o.Publisher.Load()
	if before == nil || rc.o.Compiler.UpToDate(before.Generation) || rc.failedRecompile(before.Generation) != nil || rc.lock.isClosed() {
		return 0
	}
	with, start := rc.o.Compiler.Inputs(before.Generation), time.Now()
	g, err := rc.o.Compiler.Compile(before.Bundle, before.Source, before.Version, before.Generation)
	took = time.Since(start)
	if err != nil { // the plan compiled before and registry changes only cause warnings, so a secret is the cause
		reason := snapshot.RedactedError(err)
		if last := rc.recompileErr.Swap(&recompileFailure{with, reason}); last == nil || last.reason != reason {
			rc.o.Logger.Error("plan not recompiled", "serial", before.Serial, "reason", reason)
			rc.o.Event(catalogue.PlanNotRenewed, "plan",
				"plan %d could not be recompiled with the current secrets, so the previous values remain in use: %s",
				before.Serial, reason)
		}
		return took
	}
	rc.recompileErr.Store(nil)
	rc.o.Serve(g, before.Durable, before.Rejected)
	return took
}

// FollowGateways recompiles the plan if the registered gateways have changed.
func (rc *Recompiler) FollowGateways(registered []configs.Gateway) {
	before := rc.o.Compiler.Gateways()
	if !reflect.DeepEqual(before, registered) && len(before)+len(registered) > 0 {
		rc.o.Compiler.SetGateways(registered)
		if rc.gatewayChanges.Add(1) == 1 {
			rc.o.Group.Go(func() {
				for batch := int64(1); batch > 0; batch = rc.gatewayChanges.Add(-batch) {
					rc.recompileAndPause(rc.o.Group.Context())
				}
			})
		}
	}
}

// recompileAndPause recompiles the plan. In a large cluster it then waits, so that further
// changes of the gateways are applied together.
func (rc *Recompiler) recompileAndPause(ctx context.Context) {
	took := rc.recompile(ctx)
	if pause := members.BatchInterval(len(rc.o.Compiler.Gateways())); pause > 0 {
		backoff.Sleep(ctx.Done(), max(pause, lifecycle.Cooldown(took)))
	}
}
