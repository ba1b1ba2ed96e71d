package plans

import (
	"context"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/state/snapshot"
)

// CheckSecret rejects a secret value that would keep the active plan, or a rejected
// document that is waiting to be applied, from compiling.
func (rc *Recompiler) CheckSecret(name, value string) error {
	l := rc.o.Publisher.Load()
	if l == nil {
		return nil
	}
	documents := []*configs.Bundle{l.Bundle}
	if l.Rejected != "" {
		if b, err := rc.o.ReadDocument(rc.o.File); err == nil {
			documents = append(documents, b)
		}
	}
	for _, b := range documents {
		if err := rc.o.Compiler.CheckSecret(b, name, value); err != nil {
			return api.Errorf(api.Invalid, "the plan cannot use this value for secret %q: %s", name, snapshot.RedactedError(err))
		}
	}
	return nil
}

// FollowSecrets recompiles the plan if a secret that it references has changed. It also
// retries plans that failed to compile, since they may have been missing that secret.
func (rc *Recompiler) FollowSecrets() {
	if rc.failures.expireRefusal() {
		rc.follower.Wake()
	}
	l := rc.o.Publisher.Load()
	if l == nil {
		return
	}
	// Even if the active plan does not use the secret, a plan that is being checked may have its old value.
	rc.o.Group.Go(func() { rc.recompile(rc.o.Group.Context()) })
	if l.Rejected != "" {
		rc.o.Group.Go(rc.loader.retryRejected)
	}
}

// SyncSecrets recompiles the active plan if its secrets have changed, and reports
// whether it now uses the current values. ctx limits the wait for another load.
func (rc *Recompiler) SyncSecrets(ctx context.Context) bool {
	if l := rc.o.Publisher.Load(); l != nil && !rc.o.Compiler.SecretsUpToDate(l.Generation) {
		rc.recompile(ctx)
	}
	l := rc.o.Publisher.Load()
	rc.o.Publisher.Flush() // FollowSecrets may have recompiled it, and the gateway may not have it yet
	return l == nil || rc.o.Compiler.SecretsUpToDate(l.Generation)
}
