package plans

import (
	"context"
	"errors"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/current"
)

// Fits refuses a value of a secret with which the plan in service, or the
// document that waits to be, could not be used.
func (pl *Plans) Fits(name, value string) error {
	l := pl.current.Load()
	if l == nil {
		return nil
	}
	documents := []*configs.Bundle{l.Bundle}
	if l.Rejected != "" {
		if b, err := pl.ReadDocument(pl.path); err == nil {
			documents = append(documents, b)
		}
	}
	for _, b := range documents {
		if err := pl.Compiler.Rejects(b, name, value); err != nil {
			return api.Errorf(api.Invalid, "secret %q: this value cannot be used: %s", name, current.Misfit(err))
		}
	}
	return nil
}

// FollowSecrets compiles the plan again if a secret that it names has changed.
// A refused plan is tried again too: it may have lacked that secret.
func (pl *Plans) FollowSecrets() {
	if r := pl.Refused.Load(); r != nil && r.wrong {
		pl.Refused.CompareAndSwap(r, nil)
		pl.Wake()
	}
	l := pl.current.Load()
	if l == nil {
		return
	}
	if !pl.Compiler.Knows(l.Generation) {
		pl.Spawn(func() { pl.recompile(pl.Running()) })
	}
	if l.Rejected != "" {
		pl.Spawn(pl.reread)
	}
}

// Renew compiles the plan in service with the present secrets, and reports
// whether it is compiled with them. It does not wait for another load beyond ctx.
func (pl *Plans) Renew(ctx context.Context) bool {
	if l := pl.current.Load(); l != nil && !pl.Compiler.Knows(l.Generation) {
		pl.recompile(ctx)
	}
	l := pl.current.Load()
	pl.current.Flush() // FollowSecrets may have compiled it, and it may be on its way to the gateway
	return l == nil || pl.Compiler.Knows(l.Generation)
}

// reread reads a rejected document again, and repeats that while other nodes
// refuse it: a new secret may not have reached them yet.
func (pl *Plans) reread() {
	for _, pause := range [...]time.Duration{0, 200 * time.Millisecond, time.Second, 5 * time.Second} {
		select {
		case <-time.After(pause):
		case <-pl.closed:
			return
		}
		_, err := pl.Reload(context.Background()) // Reload reports the error itself
		if held, ok := errors.AsType[*HeldPlan](err); !ok || len(held.Refusals) == 0 {
			return
		}
	}
}
