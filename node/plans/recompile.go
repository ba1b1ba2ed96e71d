package plans

import (
	"context"
	"reflect"
	"sync/atomic"

	"meridian/configs"
	"meridian/node/current"
)

// recompileState records whether recompiling the active plan with the current gateways
// and secrets has failed.
type recompileState struct {
	compiler *current.Compiler
	current  *atomic.Pointer[current.Live]
	failed   atomic.Pointer[recompileFailure] // nil if the last attempt succeeded
}

// recompileFailure holds the inputs and the reason of a failed recompilation.
type recompileFailure struct {
	inputs *current.Generation // only its version, gateways and secrets are set
	reason string
}

// Load returns why the plan in service is not compiled with the present
// gateways and secrets; nil: it is, or is about to be.
func (r *recompileState) Load() *string {
	l := r.current.Load()
	if l == nil || r.compiler.Lists(l.Generation) {
		return nil
	}
	if f := r.recentFailure(l.Generation); f != nil {
		return &f.reason
	}
	return nil
}

// recentFailure returns the failure of an attempt to compile g with exactly the current
// gateways and secrets, or nil if there was none.
func (r *recompileState) recentFailure(g *current.Generation) *recompileFailure {
	f := r.failed.Load()
	if f == nil || f.inputs.Version.Hash != g.Version.Hash || !r.compiler.Lists(f.inputs) {
		return nil
	}
	return f
}

// recompile compiles the active plan again with the current gateways and secrets.
func (pl *Plans) recompile(ctx context.Context) {
	if pl.lock(ctx) != nil {
		return
	}
	defer pl.unlock()
	before := pl.current.Load()
	if before == nil || pl.Compiler.Lists(before.Generation) || pl.Outdated.recentFailure(before.Generation) != nil || pl.isClosed() {
		return
	}
	with := pl.Compiler.Ingredients(before.Generation)
	g, err := pl.Compiler.Compile(before.Bundle, before.Source, before.Version, before.Generation)
	if err != nil { // the plan compiled before and registry changes only cause warnings, so a secret is the cause
		if last := pl.Outdated.failed.Swap(&recompileFailure{with, current.Misfit(err)}); last == nil || last.reason != current.Misfit(err) {
			pl.Log.Error("plan not recompiled", "serial", before.Serial, "reason", current.Misfit(err))
			pl.Journal.Event("plan_not_renewed", "plan", "plan %d could not be recompiled with the current secrets, so the previous values remain in use: %s", before.Serial, current.Misfit(err))
		}
		return
	}
	pl.Outdated.failed.Store(nil)
	pl.Serve(g, before.Durable, before.Rejected)
}

// FollowGateways recompiles the plan if the registered gateways have changed.
func (pl *Plans) FollowGateways(registered []configs.Gateway) {
	before := pl.Compiler.Gateways()
	if !reflect.DeepEqual(before, registered) && len(before)+len(registered) > 0 {
		pl.Compiler.Registered.Store(&registered)
		pl.Spawn(func() { pl.recompile(pl.Running()) })
	}
}
