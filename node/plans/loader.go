package plans

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/support/lifecycle"
	"meridian/node/support/statefile"
)

// saveRetryInterval is how often a failed save of the active plan is retried.
const saveRetryInterval = 15 * time.Second

// Initial is the plan that a node starts with.
type Initial struct {
	*current.Generation // nil if the node has no plan yet
	Durable             bool
	Rejected            string // the reason why the service document was rejected, if it was
}

// Open loads the plan that the node starts with. That is the service document if it can
// be used, and otherwise the last good plan.
func (pl *Plans) Open() error {
	pl.loadHistory()
	pl.loadKnownFile()
	pl.announceCrash()
	err := pl.loadInitial()
	if err != nil && pl.trials.allowRetry() { // there is no other plan to start with
		return pl.loadInitial()
	}
	return err
}

func (pl *Plans) loadInitial() error {
	kept, keptErr := pl.readLastGood()
	if keptErr != nil {
		pl.log.Error("last known good plan not usable", "error", keptErr)
		pl.state.ReportDamage(statefile.Plan, keptErr.Error())
	}
	good, goodErr := pl.compileSaved(kept)
	if good != nil && good.Provisional() && !pl.opts.Clustered { // a standalone node is its own primary
		good = good.WithVersion(pl.NextVersion(), good.Source)
	}
	pl.fileUnread = !pl.opts.Clustered && pl.known.Restored
	if good != nil && (pl.opts.Clustered && pl.hasHead() || pl.fileUnread) {
		return pl.resume(good)
	}
	g, err := pl.compileDocument(good)
	if pl.lacksDocument(good, err) {
		return pl.startWithoutDocument(good)
	}
	if err == nil {
		err = pl.holdAtStart(good, g)
	}
	if err == nil {
		pl.logWarnings(g)
		pl.initial = Initial{Generation: g, Durable: pl.Persist(g)}
		pl.addToTimeline(good, g, "")
		pl.loads.WithLabelValues("loaded").Inc()
		return nil
	}
	pl.loads.WithLabelValues("rejected").Inc()
	if good == nil {
		return errors.Join(err, keptErr, goodErr)
	}
	pl.log.Error("service document rejected, using saved plan", "file", pl.path, "serial", good.Serial, "error", err)
	pl.initial = Initial{good, pl.Persist(good), Reason(err)}
	pl.event(catalogue.PlanRejected, "plan", "%s was rejected, so this node is serving its saved plan %d: %s", pl.path, good.Serial, pl.initial.Rejected)
	return nil
}

// lacksDocument reports whether the node must start without its service document. One that has
// killed a node without a saved plan counts as missing, because other nodes can send it a plan.
func (pl *Plans) lacksDocument(saved *current.Generation, err error) bool {
	return errors.Is(err, errNoDocument) || saved == nil && pl.opts.Clustered && isCrashError(err)
}

// TakeInitial returns the plan that Open loaded and releases it, so it can be called
// only once.
func (pl *Plans) TakeInitial() Initial {
	first := pl.initial
	pl.initial = Initial{}
	return first
}

// errNoDocument means that the node file names no service document, so the plan has to
// come from other nodes.
var errNoDocument = errors.New("this node has no service document")

// startWithoutDocument starts with the saved plan if there is one. Otherwise the node
// has no plan until another node provides it.
func (pl *Plans) startWithoutDocument(good *current.Generation) error {
	if good == nil && pl.opts.Pinned && !pl.opts.HadPlan {
		return errors.New("cluster.trust is pinned, but this node has no plan yet, so it cannot trust any other node. " +
			"For the first start, either give it a service document that lists nodeKeys (service: FILE) or set trust: any")
	}
	if good == nil {
		pl.log.Warn("plan not received yet")
		return nil
	}
	pl.initial.Generation = good.WithVersion(intent.PlanVersion{}, good.Source)
	return nil
}

// resume starts a cluster node or a restored node with its saved plan. Follow or Start
// checks later whether the service document has changed.
func (pl *Plans) resume(good *current.Generation) error {
	pl.initial = Initial{Generation: good, Durable: pl.Persist(good)}
	pl.loads.WithLabelValues("loaded").Inc()
	return nil
}

// compileDocument compiles the service document at start-up. It keeps the saved plan's
// version if the content is the same, and takes the next version otherwise.
func (pl *Plans) compileDocument(good *current.Generation) (*current.Generation, error) {
	if pl.path == "" {
		return nil, errNoDocument
	}
	b, err := pl.readDocument()
	if err != nil {
		return nil, err
	}
	v := pl.NextVersion()
	switch {
	case pl.opts.Clustered:
		v = intent.PlanVersion{} // provisional, because another node may have committed a plan
	case good != nil && b.Hash == good.Version.Hash:
		v = good.Version
	}
	if good != nil && b.Hash == good.Version.Hash {
		return good.WithVersion(v, pl.path), nil
	}
	return pl.compiler.Compile(b, pl.path, v, good)
}

// Reload reads the service document and applies it. It returns the changes to DNS
// answers, with the most affected profiles first. After an error, the active plan is
// unchanged. The file is ignored if another node is the primary, or if it has not
// changed.
//
// Only one load runs at a time, and ctx limits the wait for another.
func (pl *Plans) Reload(ctx context.Context) (api.AnswerChanges, error) {
	if err := pl.lock(ctx); err != nil {
		return api.AnswerChanges{}, err
	}
	defer pl.unlock()
	before := pl.current.Load()
	if before == nil && !pl.opts.Clustered || pl.path == "" {
		return api.AnswerChanges{}, ErrNotServing
	}
	b, err := pl.readDocument()
	switch {
	case pl.isClosed(): // the node stopped while the document was read
		return api.AnswerChanges{}, ErrNotServing
	case err != nil:
		pl.reject(before, err)
		return api.AnswerChanges{}, err
	case pl.unchanged(before, b):
		pl.confirmUnchanged(before)
		return api.AnswerChanges{}, nil
	}
	diff, err := pl.applyFile(ctx, before, b)
	if err != nil {
		pl.reject(before, err)
	}
	return diff, err
}

// unchanged reports whether b is already the active plan and does not need to be
// committed.
func (pl *Plans) unchanged(before *current.Live, b *configs.Bundle) bool {
	if before == nil || b.Hash != before.Service.Hash {
		return false
	}
	isClusterPlan := !before.Provisional() && !pl.Refused()
	return isClusterPlan || !pl.IsPrimary()
}

// applyFile commits this node's service document if the node is the primary, or applies
// it provisionally if the cluster has no plan yet. Otherwise it reports the file as
// ignored.
func (pl *Plans) applyFile(ctx context.Context, before *current.Live, b *configs.Bundle) (api.AnswerChanges, error) {
	switch {
	case pl.ignoresFile():
	case pl.IsPrimary() && pl.fileUnchanged(b):
		pl.clearRejection(before)
	case pl.IsPrimary():
		result, err := pl.commit(ctx, before, proposal{bundle: b, source: pl.path, by: byFile, fileHash: b.Hash})
		return result.answers, err
	case before == nil || before.Provisional():
		g, err := pl.compiler.Compile(b, pl.path, intent.PlanVersion{}, before.GenerationOrNil())
		if err != nil {
			return api.AnswerChanges{}, err
		}
		if err := pl.holdFor(g, pl.opts.DNSSEC.CheckUnsigning(ctx, before.GenerationOrNil(), g, nil)); err != nil {
			return api.AnswerChanges{}, err
		}
		return pl.activate(before, g), nil
	}
	pl.reportIgnored(b.Hash)
	return api.AnswerChanges{}, nil
}

// ignoresFile reports whether the service document is ignored because planSource is
// api. In that mode the file provides only the first plan.
func (pl *Plans) ignoresFile() bool {
	return pl.opts.Clustered && pl.opts.Source == "api" && pl.hasHead()
}

// clearRejection stops reporting a rejected or held document after the file has been
// reverted.
func (pl *Plans) clearRejection(before *current.Live) {
	if before != nil && before.Rejected != "" {
		pl.held.Store(nil)
		pl.current.SetRejected("")
	}
}

// confirmUnchanged completes the load of a document that is already the active plan.
func (pl *Plans) confirmUnchanged(before *current.Live) {
	pl.held.Store(nil)
	pl.ignored.Store(nil)
	if pl.IsPrimary() {
		pl.rememberFile(before.Version.Hash, before.Version.Term)
	}
	pl.loads.WithLabelValues("unchanged").Inc()
	if before.Rejected != "" {
		pl.log.Info("service document accepted, unchanged", "file", pl.path, "serial", before.Serial)
		pl.event(catalogue.PlanAccepted, "plan", "%s is valid again and matches the active plan %d", pl.path, before.Serial)
	}
	durable := pl.Persist(before.Generation)
	if before.Rejected != "" || before.Durable != durable || before.Source != pl.path {
		pl.current.Confirm(pl.path, durable)
	}
	pl.noteDurable(before, durable)
}

// reject records that the service document cannot be used. It emits one event for each
// distinct reason.
func (pl *Plans) reject(before *current.Live, err error) {
	pl.loads.WithLabelValues("rejected").Inc()
	why := Reason(err)
	if before == nil || why == before.Rejected {
		return
	}
	if now := time.Now(); before.Rejected == "" {
		pl.rejectedAt.Store(&now)
	}
	if _, held := errors.AsType[*HeldPlan](err); !held { // hold has already reported it
		pl.log.Error("service document rejected, keeping previous", "file", pl.path, "error", err)
		pl.event(catalogue.PlanRejected, "plan", "%s was rejected, and the active plan is unchanged: %s", pl.path, why)
	}
	pl.current.SetRejected(why)
}

// Reason formats the error of a rejected document, leaving out its warnings.
func Reason(err error) string {
	var problems configs.Problems
	if !errors.As(err, &problems) {
		return err.Error()
	}
	return slices.DeleteFunc(slices.Clone(problems), func(p configs.Problem) bool { return p.Warning }).Error()
}

// logWarnings logs the warnings of a document that was accepted.
func (pl *Plans) logWarnings(g *current.Generation) {
	for _, w := range g.Service.Warnings {
		pl.log.Warn("service document loaded with warning", "warning", w.String())
	}
}

// activate saves g, makes it the active plan, and returns the changes to DNS answers.
func (pl *Plans) activate(before *current.Live, g *current.Generation) api.AnswerChanges {
	pl.logWarnings(g)
	var diff api.AnswerChanges
	if before != nil {
		diff = *safety.Compare(before, g)
	}
	pl.Serve(g, pl.Persist(g), "")
	pl.trials.dismiss()
	pl.loads.WithLabelValues("loaded").Inc()
	pl.group.Go(func() { pl.addToTimeline(before.GenerationOrNil(), g, diff.Summary()) }) // comparing large plans takes time
	if before == nil {
		return diff
	}
	pl.log.Info("plan applied", "serial", g.Serial, "source", g.Source, "difference", diff.Summary())
	pl.event(catalogue.PlanChanged, "plan", "plan %d replaces %d: %s", g.Serial, before.Serial, diff.Summary())
	return diff
}

// readDocument reads this node's service document.
func (pl *Plans) readDocument() (*configs.Bundle, error) {
	b, err := pl.opts.ReadDocument(pl.path)
	if err == nil {
		pl.lastRead.Store(b)
	}
	return b, err
}

// files lists the files to watch. They follow the document that was read last, even if it
// was rejected, because the fix may be in one of them.
func (pl *Plans) files() []string {
	if pl.path == "" {
		return nil
	}
	if b := pl.lastRead.Load(); b != nil {
		return pl.pathsOf(b)
	}
	return []string{pl.path}
}

// pathsOf lists the service document and the files that b references.
func (pl *Plans) pathsOf(b *configs.Bundle) []string {
	out := []string{pl.path}
	for _, name := range b.Sources() {
		out = append(out, filepath.Join(filepath.Dir(pl.path), filepath.FromSlash(name)))
	}
	return out
}

// Start watches the service document and its files and reloads them when they change.
// It also starts the tasks that retry failed saves and copy superseded plans. If the
// files cannot be watched, a signal still triggers a reload.
func (pl *Plans) Start() {
	w, err := pl.opts.WatchFiles(pl.files, func() { _, _ = pl.Reload(context.Background()) }, pl.log.With("component", "loader"))
	if err != nil {
		pl.log.Warn("service document not watched", "error", err)
	} else {
		pl.group.OnStop("file watcher", func(ctx context.Context) error {
			some, done := lifecycle.HalfDeadline(ctx)
			defer done()
			return w.Close(some)
		})
	}
	if pl.fileUnread {
		_, _ = pl.Reload(pl.group.Context()) // Reload reports the error itself
	}
	pl.group.Every("plan on disk", saveRetryInterval, pl.RetrySaves)
	pl.group.Every("held plan", time.Second, pl.retryHeld)
	pl.group.Every("plan held by lost nodes", time.Second, pl.retryAfterLoss)
	pl.group.Every("superseded plans", collectInterval, pl.collectSuperseded)
}
