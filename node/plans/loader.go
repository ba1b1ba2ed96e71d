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
	"meridian/node/base"
	"meridian/node/current"
)

// durableEvery is how often it is tried to save a plan that is not durable.
const durableEvery = 15 * time.Second

// First is what a node puts into service when it starts.
type First struct {
	*current.Generation // nil: nothing yet
	Durable             bool
	Rejected            string // why a newer document is not served
}

// Open reads the plan that the node starts with: the service document, else the
// last good plan.
func (pl *Plans) Open() error {
	pl.loadHistory()
	pl.loadKnownFile()
	kept, keptErr := pl.lastGood()
	if keptErr != nil {
		pl.Log.Error("last known good plan not usable", "error", keptErr)
		pl.Damaged(base.PlanBlob, keptErr.Error())
	}
	good, goodErr := pl.revive(kept)
	if pl.Clustered() && good != nil && pl.committed() {
		return pl.resume(good)
	}
	g, err := pl.open(good)
	if errors.Is(err, errNoDocument) {
		return pl.nothing(good)
	}
	if err == nil {
		err = pl.holdAtStart(good, g)
	}
	if err == nil {
		pl.warn(g)
		pl.first = First{Generation: g, Durable: pl.Keep(g)}
		pl.loads.WithLabelValues("loaded").Inc()
		return nil
	}
	pl.loads.WithLabelValues("rejected").Inc()
	if good == nil {
		return errors.Join(err, keptErr, goodErr)
	}
	pl.Log.Error("service document rejected, using saved plan", "file", pl.path, "serial", good.Serial, "error", err)
	pl.first = First{good, pl.Keep(good), Reason(err)}
	pl.Journal.Event("plan_rejected", "plan", "%s cannot be used, plan %d from disk is served: %s", pl.path, good.Serial, pl.first.Rejected)
	return nil
}

// First returns the result of Open, once.
func (pl *Plans) First() First {
	first := pl.first
	pl.first = First{}
	return first
}

// errNoDocument is returned where there is no service document: the plan comes
// from the other nodes.
var errNoDocument = errors.New("no service document here")

// nothing starts without a document: with the plan on disk, else without a plan
// until another node has one.
func (pl *Plans) nothing(good *current.Generation) error {
	if c := pl.Config.Cluster; good == nil && c != nil && c.Pinned && !pl.HadPlan {
		return errors.New("cluster.trust is pinned and there is no plan here: this node trusts nobody before it has one; " +
			"for its first start give it the service document with nodeKeys (service: FILE), or start it once with trust: any")
	}
	if good == nil {
		pl.Log.Warn("plan not received yet")
		return nil
	}
	pl.first.Generation = good.As(intent.PlanVersion{}, good.Source)
	return nil
}

// resume starts a node of a cluster with the plan that was committed when it
// last ran. Follow checks later whether its file has changed.
func (pl *Plans) resume(good *current.Generation) error {
	pl.first = First{Generation: good, Durable: pl.Keep(good)}
	pl.loads.WithLabelValues("loaded").Inc()
	return nil
}

// open compiles the service document at start: under the version on disk if it
// is the same plan, else under the next.
func (pl *Plans) open(good *current.Generation) (*current.Generation, error) {
	if pl.path == "" {
		return nil, errNoDocument
	}
	b, err := pl.ReadDocument(pl.path)
	if err != nil {
		return nil, err
	}
	v := pl.NextVersion()
	switch {
	case pl.Clustered():
		v = intent.PlanVersion{} // provisional: another node may have committed one
	case good != nil && b.Hash == good.Version.Hash:
		v = good.Version
	}
	if good != nil && b.Hash == good.Version.Hash {
		return good.As(v, pl.path), nil
	}
	return pl.Compiler.Compile(b, pl.path, v, good)
}

// Reload reads the service document and, if it can be compiled, serves it. It
// returns the difference in answers, most changed profiles first. On an error
// no answer changes. One load runs at a time: ctx ends the wait for another.
// The file is ignored if another node writes the plan, or if it has not changed.
func (pl *Plans) Reload(ctx context.Context) (api.AnswerChanges, error) {
	if err := pl.take(ctx); err != nil {
		return api.AnswerChanges{}, err
	}
	defer pl.give()
	before := pl.current.Load()
	if before == nil && !pl.Clustered() || pl.path == "" {
		return api.AnswerChanges{}, ErrNotServing
	}
	b, err := pl.ReadDocument(pl.path)
	switch {
	case pl.over(): // the node stopped while the document was read
		return api.AnswerChanges{}, ErrNotServing
	case err != nil:
		pl.reject(before, err)
		return api.AnswerChanges{}, err
	case pl.unchanged(before, b):
		pl.confirm(before)
		return api.AnswerChanges{}, nil
	}
	diff, err := pl.offer(ctx, before, b)
	if err != nil {
		pl.reject(before, err)
	}
	return diff, err
}

// unchanged reports whether a document is already in service, and this node
// need not commit it either.
func (pl *Plans) unchanged(before *current.Live, b *configs.Bundle) bool {
	return before != nil && b.Hash == before.Service.Hash && (!before.Provisional() || !pl.Writes())
}

// offer puts the document of this node's file into service, if this node may do
// that.
func (pl *Plans) offer(ctx context.Context, before *current.Live, b *configs.Bundle) (api.AnswerChanges, error) {
	switch {
	case pl.seeded():
	case pl.Writes() && pl.fileUnchanged(b):
		pl.clearRejection(before)
	case pl.Writes():
		return pl.commit(ctx, before, proposal{bundle: b, source: pl.path, by: byFile, fileHash: b.Hash})
	case before == nil || before.Provisional():
		g, err := pl.Compiler.Compile(b, pl.path, intent.PlanVersion{}, before.Lend())
		if err != nil {
			return api.AnswerChanges{}, err
		}
		return pl.replace(before, g), nil
	}
	pl.ignore(b.Hash)
	return api.AnswerChanges{}, nil
}

// seeded reports whether the file is ignored because plans come by the API:
// then it gives at most the first plan.
func (pl *Plans) seeded() bool {
	return pl.Clustered() && pl.Config.PlanSource == "api" && pl.committed()
}

// clearRejection ends the report of a rejected or held document when the file
// has its earlier content again.
func (pl *Plans) clearRejection(before *current.Live) {
	if before != nil && before.Rejected != "" {
		pl.held.Store(nil)
		pl.current.Wait(func(p *current.Publisher) { p.Annotate(before.Source, "", p.Durable) })
	}
}

// confirm handles the load of a document that is already in service.
func (pl *Plans) confirm(before *current.Live) {
	pl.held.Store(nil)
	pl.ignored.Store(nil)
	if pl.Writes() {
		pl.rememberFile(before.Version.Hash, before.Version.Term)
	}
	pl.loads.WithLabelValues("unchanged").Inc()
	if before.Rejected != "" {
		pl.Log.Info("service document accepted, unchanged", "file", pl.path, "serial", before.Serial)
		pl.Journal.Event("plan_accepted", "plan", "%s can be used again, it is plan %d, which is served", pl.path, before.Serial)
	}
	durable := pl.Keep(before.Generation)
	if before.Rejected != "" || before.Durable != durable || before.Source != pl.path {
		pl.current.Wait(func(p *current.Publisher) { p.Annotate(pl.path, "", durable) })
	}
	pl.noteDurable(before, durable)
}

// reject records that a document cannot be used, with one event for each
// different reason.
func (pl *Plans) reject(before *current.Live, err error) {
	pl.loads.WithLabelValues("rejected").Inc()
	why := Reason(err)
	if before == nil || why == before.Rejected {
		return
	}
	if now := time.Now(); before.Rejected == "" {
		pl.rejectedAt.Store(&now)
	}
	if _, held := errors.AsType[*HeldPlan](err); !held { // that is reported already
		pl.Log.Error("service document rejected, keeping previous", "file", pl.path, "error", err)
		pl.Journal.Event("plan_rejected", "plan", "%s cannot be used, nothing changes: %s", pl.path, why)
	}
	pl.current.Wait(func(p *current.Publisher) { p.Annotate(before.Source, why, p.Durable) })
}

// Reason is why a document cannot be used: the errors without the warnings.
func Reason(err error) string {
	var problems configs.Problems
	if !errors.As(err, &problems) {
		return err.Error()
	}
	return slices.DeleteFunc(slices.Clone(problems), func(p configs.Problem) bool { return p.Warning }).Error()
}

// warn logs the warnings of a document that can be used.
func (pl *Plans) warn(g *current.Generation) {
	for _, w := range g.Service.Warnings {
		pl.Log.Warn("service document loaded with warning", "warning", w.String())
	}
}

// replace puts a new plan into service.
func (pl *Plans) replace(before *current.Live, g *current.Generation) api.AnswerChanges {
	pl.warn(g)
	var diff api.AnswerChanges
	if before != nil {
		diff = *current.Compare(before, g)
	}
	pl.Serve(g, pl.Keep(g), "")
	pl.loads.WithLabelValues("loaded").Inc()
	if before == nil {
		return diff
	}
	pl.Log.Info("plan applied", "serial", g.Serial, "source", g.Source, "difference", diff.Summary())
	pl.Journal.Event("plan_changed", "plan", "plan %d replaces %d: %s", g.Serial, before.Serial, diff.Summary())
	return diff
}

// files lists the service document and the files that it names.
func (pl *Plans) files() []string {
	if pl.path == "" {
		return nil
	}
	if live := pl.current.Load(); live != nil {
		return pl.pathsOf(live.Bundle)
	}
	return []string{pl.path}
}

// pathsOf lists the service document and the files that b names.
func (pl *Plans) pathsOf(b *configs.Bundle) []string {
	out := []string{pl.path}
	for _, f := range b.Files {
		out = append(out, filepath.Join(filepath.Dir(pl.path), filepath.FromSlash(f.Name)))
	}
	return out
}

// Start reloads when the document or a file it names changes, and saves a plan
// again that is not durable. If files cannot be watched, a signal still
// reloads.
func (pl *Plans) Start() {
	w, err := pl.System.WatchFiles(pl.files, func() { _, _ = pl.Reload(context.Background()) }, pl.Component("loader"))
	if err != nil {
		pl.Log.Warn("service document not watched", "error", err)
	} else {
		pl.OnStop("file watcher", func(ctx context.Context) error {
			some, done := base.Half(ctx)
			defer done()
			return w.Close(some)
		})
	}
	pl.Every("plan on disk", durableEvery, pl.SaveAgain)
	pl.Every("superseded plans", collectEvery, pl.collectSuperseded)
}
