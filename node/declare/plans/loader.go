package plans

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/snapshot"
)

// Loader applies this node's service document while the node is running.
type Loader struct {
	o         *Options
	lastGood  *planstore.LastGood
	role      *primary.Role
	lock      *loadLock
	file      *serviceFile
	failures  *Failures
	peers     *peerCompiler
	activator *Activator
	commits   *committer
	loads     *prometheus.CounterVec

	rejectedAt atomic.Pointer[time.Time] // valid only while Live.Rejected is set
	retriedAt  time.Time                 // last attempt of retryHeld
}

// Reload reads the service document and applies it. It returns the changes to DNS
// answers, with the most affected profiles first. After an error, the active plan is
// unchanged. The file is ignored if another node is the primary, or if it has not
// changed.
//
// Only one load runs at a time, and ctx limits the wait for another.
func (ld *Loader) Reload(ctx context.Context) (api.AnswerChanges, error) {
	for {
		if diff, err := ld.reloadOnce(ctx); !errors.Is(err, errRetry) {
			return diff, err
		}
	}
}

func (ld *Loader) reloadOnce(ctx context.Context) (api.AnswerChanges, error) {
	if err := ld.lock.acquire(ctx); err != nil {
		return api.AnswerChanges{}, err
	}
	defer ld.lock.release()
	before := ld.o.Publisher.Load()
	if before == nil && !ld.o.Clustered || ld.o.File == "" {
		return api.AnswerChanges{}, ErrNotServing
	}
	b, err := ld.file.read()
	switch {
	case ld.lock.isClosed(): // the node stopped while the document was read
		return api.AnswerChanges{}, ErrNotServing
	case err != nil:
		ld.reject(before, err)
		return api.AnswerChanges{}, err
	case ld.unchanged(before, b):
		ld.confirmUnchanged(before, b)
		return api.AnswerChanges{}, nil
	}
	diff, err := ld.applyFile(ctx, before, b)
	if err != nil && !errors.Is(err, errRetry) {
		ld.reject(before, err)
	}
	return diff, err
}

// unchanged reports whether b is already the active plan and does not need to be
// committed.
func (ld *Loader) unchanged(before *snapshot.Live, b *configs.Bundle) bool {
	if before == nil || b.Hash != before.Service.Hash {
		return false
	}
	isClusterPlan := !before.Provisional() && !ld.failures.Refused()
	return isClusterPlan || !ld.role.IsPrimary()
}

// applyFile commits this node's service document if the node is the primary, or applies
// it provisionally if the cluster has no plan yet. Otherwise it reports the file as
// ignored.
func (ld *Loader) applyFile(ctx context.Context, before *snapshot.Live, b *configs.Bundle) (api.AnswerChanges, error) {
	switch {
	case ld.file.isDisabled():
	case ld.role.IsPrimary() && ld.file.unchanged(b):
		ld.clearRejection(before)
		if before != nil {
			ld.file.adoptSource(b, before.Version.Seq)
		}
	case ld.role.IsPrimary():
		return ld.commitFile(ctx, before, b)
	case before == nil || before.Provisional():
		g, err := ld.o.Compiler.Compile(b, ld.o.File, intent.PlanVersion{}, before.GenerationOrNil())
		if err != nil {
			return api.AnswerChanges{}, err
		}
		active := before.GenerationOrNil()
		continueMigration(active, g)
		dangers := slices.Concat(checkMigration(active, g), checkProtection(ld.o, active, g),
			ld.o.DNSSEC.CheckUnsigning(ctx, active, g, nil))
		if err := ld.failures.holdFor(g, dangers); err != nil {
			return api.AnswerChanges{}, err
		}
		return ld.activator.activate(before, g), nil
	}
	ld.file.reportIgnored(b.Hash)
	return api.AnswerChanges{}, nil
}

// commitFile merges this node's service document into the active plan, which may be nil.
func (ld *Loader) commitFile(ctx context.Context, before *snapshot.Live, b *configs.Bundle) (_ api.AnswerChanges, err error) {
	p := proposal{source: ld.o.File, by: byFile, whole: true}
	if p.bundle, err = ld.commits.merger.planFor(ctx, before, fileSubmission(ld.o, b), &p); err != nil {
		return api.AnswerChanges{}, err
	}
	if len(p.notes) > 0 {
		ld.o.Logger.Info("service document merged", "file", ld.o.File, "note", p.notes[0])
	}
	if p.changesNothing(before) && p.document.result != nil && !ld.failures.Refused() {
		ld.commits.settle(before, p, before.Version)
		ld.loads.WithLabelValues("unchanged").Inc()
		return api.AnswerChanges{}, nil
	}
	result, err := ld.commits.commit(ctx, before, p)
	return result.answers, err
}

// clearRejection stops reporting a rejected or held document after the file has been
// reverted.
func (ld *Loader) clearRejection(before *snapshot.Live) {
	if before != nil && before.Rejected != "" {
		ld.failures.clearHeld()
		ld.o.Publisher.SetRejected("")
	}
}

// confirmUnchanged completes the load of a document that is already the active plan.
func (ld *Loader) confirmUnchanged(before *snapshot.Live, b *configs.Bundle) {
	ld.failures.clearHeld()
	ld.file.clearIgnored()
	if ld.role.IsPrimary() {
		ld.file.remember(before.Version.Hash, before.Version.Term)
		ld.commits.merger.record(fileSubmission(ld.o, b), before.Version.Seq)
	}
	ld.loads.WithLabelValues("unchanged").Inc()
	if before.Rejected != "" {
		ld.o.Logger.Info("service document accepted, unchanged", "file", ld.o.File, "serial", before.Serial)
		ld.o.Event(catalogue.PlanAccepted, "plan", "%s is valid again and matches the active plan %d", ld.o.File, before.Serial)
	}
	durable := ld.lastGood.Persist(before.Generation)
	if before.Rejected != "" || before.Durable != durable || before.Source != ld.o.File {
		ld.o.Publisher.Confirm(ld.o.File, durable)
	}
	ld.activator.noteDurable(before, durable)
}

// reject records that the service document cannot be used. It emits one event for each
// distinct reason.
func (ld *Loader) reject(before *snapshot.Live, err error) {
	ld.loads.WithLabelValues("rejected").Inc()
	why := Reason(err)
	if before == nil || why == before.Rejected {
		return
	}
	if now := time.Now(); before.Rejected == "" {
		ld.rejectedAt.Store(&now)
	}
	if _, held := errors.AsType[*HeldPlan](err); !held { // hold has already reported it
		ld.o.Logger.Error("service document rejected, keeping previous", "file", ld.o.File, "error", err)
		ld.o.Event(catalogue.PlanRejected, "plan", "%s was rejected, and the active plan is unchanged: %s", ld.o.File, why)
	}
	ld.o.Publisher.SetRejected(why)
}
