package plans

import (
	"sync/atomic"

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
