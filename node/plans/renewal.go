package plans

import (
	"context"
	"reflect"
	"sync/atomic"

	"meridian/configs"
	"meridian/node/current"
)

// renewal records whether compiling the plan in service again, with the present
// gateways and secrets, has failed.
type renewal struct {
	compiler *current.Compiler
	current  *atomic.Pointer[current.Live]
	failed   atomic.Pointer[failedRenewal] // the last failure; nil: there was none
}

// failedRenewal is what the plan was compiled with when that failed, and why.
type failedRenewal struct {
	with *current.Generation // only its version, gateways and secrets are set
	why  string
}

// Load returns why the plan in service is not compiled with the present
// gateways and secrets; nil: it is, or is about to be.
func (r *renewal) Load() *string {
	l := r.current.Load()
	if l == nil || r.compiler.Lists(l.Generation) {
		return nil
	}
	if f := r.recentFailure(l.Generation); f != nil {
		return &f.why
	}
	return nil
}

// recentFailure returns the failure to compile a plan with exactly the present
// gateways and secrets; nil: that was not tried.
func (r *renewal) recentFailure(g *current.Generation) *failedRenewal {
	f := r.failed.Load()
	if f == nil || f.with.Version.Hash != g.Version.Hash || !r.compiler.Lists(f.with) {
		return nil
	}
	return f
}

// recompile compiles the plan in service again, with the present gateways and
// secrets.
func (pl *Plans) recompile(ctx context.Context) {
	if pl.take(ctx) != nil {
		return
	}
	defer pl.give()
	before := pl.current.Load()
	if before == nil || pl.Compiler.Lists(before.Generation) || pl.Outdated.recentFailure(before.Generation) != nil || pl.over() {
		return
	}
	with := pl.Compiler.Ingredients(before.Generation)
	g, err := pl.Compiler.Compile(before.Bundle, before.Source, before.Version, before.Generation)
	if err != nil { // it compiled before: a changed registry only causes warnings, but a secret may be missing now
		if last := pl.Outdated.failed.Swap(&failedRenewal{with, current.Misfit(err)}); last == nil || last.why != current.Misfit(err) {
			pl.Log.Error("plan not recompiled", "serial", before.Serial, "reason", current.Misfit(err))
			pl.Journal.Event("plan_not_renewed", "plan", "plan %d stays as it was compiled: %s", before.Serial, current.Misfit(err))
		}
		return
	}
	pl.Outdated.failed.Store(nil)
	pl.Serve(g, before.Durable, before.Rejected)
}

// FollowGateways compiles the plan again if the registered gateways have
// changed.
func (pl *Plans) FollowGateways(registered []configs.Gateway) {
	before := pl.Compiler.Gateways()
	if !reflect.DeepEqual(before, registered) && len(before)+len(registered) > 0 {
		pl.Compiler.Registered.Store(&registered)
		pl.Spawn(func() { pl.recompile(pl.Running()) })
	}
}
