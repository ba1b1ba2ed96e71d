package plans

import (
	"context"
	"errors"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/node/current"
)

// CheckSecret rejects a secret value that would keep the active plan, or a rejected
// document that is waiting to be applied, from compiling.
func (pl *Plans) CheckSecret(name, value string) error {
	l := pl.current.Load()
	if l == nil {
		return nil
	}
	documents := []*configs.Bundle{l.Bundle}
	if l.Rejected != "" {
		if b, err := pl.opts.ReadDocument(pl.path); err == nil {
			documents = append(documents, b)
		}
	}
	for _, b := range documents {
		if err := pl.compiler.CheckSecret(b, name, value); err != nil {
			return api.Errorf(api.Invalid, "the plan cannot use this value for secret %q: %s", name, current.RedactedError(err))
		}
	}
	return nil
}

// FollowSecrets recompiles the plan if a secret that it references has changed. It also
// retries plans that failed to compile, since they may have been missing that secret.
func (pl *Plans) FollowSecrets() {
	if r := pl.applyErr.Load(); r != nil && r.invalid {
		expired := *r // the plan counts as refused until it compiles
		expired.at = time.Time{}
		pl.applyErr.CompareAndSwap(r, &expired)
		pl.Wake()
	}
	l := pl.current.Load()
	if l == nil {
		return
	}
	if !pl.compiler.SecretsUpToDate(l.Generation) {
		pl.group.Go(func() { pl.recompile(pl.group.Context()) })
	}
	if l.Rejected != "" {
		pl.group.Go(pl.retryRejected)
	}
}

// SyncSecrets recompiles the active plan if its secrets have changed, and reports
// whether it now uses the current values. ctx limits the wait for another load.
func (pl *Plans) SyncSecrets(ctx context.Context) bool {
	if l := pl.current.Load(); l != nil && !pl.compiler.SecretsUpToDate(l.Generation) {
		pl.recompile(ctx)
	}
	l := pl.current.Load()
	pl.current.Flush() // FollowSecrets may have recompiled it, and the gateway may not have it yet
	return l == nil || pl.compiler.SecretsUpToDate(l.Generation)
}

// retryRejected reloads a rejected document. It retries for a few seconds while other
// nodes reject it, because a new secret may not have reached them yet.
func (pl *Plans) retryRejected() {
	for _, pause := range [...]time.Duration{0, 200 * time.Millisecond, time.Second, 5 * time.Second} {
		if !backoff.Sleep(pl.closed, pause) {
			return
		}
		_, err := pl.Reload(context.Background()) // Reload reports the error itself
		if held, ok := errors.AsType[*HeldPlan](err); !ok || len(held.Rejections) == 0 {
			return
		}
	}
}
