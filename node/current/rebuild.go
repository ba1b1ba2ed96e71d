package current

import (
	"fmt"

	"meridian/routing/geo/rtt"
)

// The client table must be rebuilt when a learned table changes a route or a geo
// database is replaced. That can take seconds, so it runs in the background, one
// rebuild at a time. If the plan changes during a rebuild, the result is dropped and
// the rebuild starts again.

// rebuild is the result of rebuilding the client table.
type rebuild struct {
	from *Generation // the active plan when the rebuild started
	next *Live       // not published yet
	err  error
}

// SetLearned sets the learned latency table, which may be nil. It returns immediately,
// and may be called from any goroutine, even before Start.
func (p *Publisher) SetLearned(t *rtt.Table) {
	p.learned.Store(t)
	p.CheckClientTable()
}

// Learned returns the table that was last passed to SetLearned. It may not have been
// applied yet.
func (p *Publisher) Learned() *rtt.Table { return p.learned.Load() }

// CheckClientTable starts a rebuild of the client table if it is out of date. It
// returns immediately, and may be called from any goroutine.
func (p *Publisher) CheckClientTable() {
	select {
	case p.checkTable <- struct{}{}:
	default: // a check is pending already
	}
}

// tableChecks returns the channel on which checks are requested, or nil during a
// rebuild, so that a request stays pending until the rebuild has ended.
func (p *Publisher) tableChecks() <-chan struct{} {
	if p.rebuilt != nil {
		return nil
	}
	return p.checkTable
}

// startRebuild starts a rebuild if the client table of the active plan is out of date.
func (p *Publisher) startRebuild() {
	l, learned := p.current.Load(), p.learned.Load()
	if l == nil || l.Generation != p.plan || l.Learned == learned && l.GeoUpToDate() {
		return // the next plan requests another check
	}
	done := make(chan rebuild, 1)
	p.rebuilt = done
	go func() {
		next, err := l.withLearned(learned)
		done <- rebuild{l.Generation, next, err}
	}()
}

// withLearned returns l with a learned table and the present databases. It also
// computes the snapshot with its minimal scopes and the view, so that the publisher
// only has to apply the changes of health and overrides since l.
func (l *Live) withLearned(learned *rtt.Table) (*Live, error) {
	g, f, next := *l.Generation, *l.Folding, *l
	g.Learned, f.Generation, next.Folding = learned, &g, &f
	if l.GeoUpToDate() && g.routes().SameRoutes(l.routes()) {
		return &next, nil
	}
	if !l.GeoUpToDate() {
		g.databases = g.Geo.Databases()
		g.priors = g.Geo.Priors(g.places, g.latency)
	}
	table, err := g.Geo.Table(g.places, g.latency, g.routes())
	if err != nil {
		return nil, fmt.Errorf("building the client table: %w", err)
	}
	g.Structure = g.Structure.WithClients(table)
	g.NeverChosen = g.findNeverChosen()
	next.Snapshot = f.Snapshot().Exact()
	if next.View, err = l.View.With(next.Snapshot, l.Isolated); err != nil {
		return nil, fmt.Errorf("building answers: %w", err)
	}
	return &next, nil
}

// finishRebuild publishes the result of a rebuild, unless the plan has changed in the
// meantime.
func (p *Publisher) finishRebuild(r rebuild) {
	p.rebuilt = nil
	l := p.current.Load()
	switch {
	case r.from != p.plan || r.from != l.Generation:
		p.CheckClientTable()
	case r.err != nil:
		p.log.Error("geo table not rebuilt, keeping previous", "error", r.err)
	case r.next.Structure == l.Structure: // only the measured times are new, so no answer changes
		f, next := *l.Folding, *l
		f.Generation, next.Folding = r.next.Generation, &f
		p.plan = f.Generation
		p.current.Store(&next)
	default:
		p.plan = r.next.Generation
		p.publishFrom(r.next)
	}
}

// Recompiled reports whether the compiled plan or the geo databases differ between
// prev, which may be nil, and l. A new learned table does not count.
func (l *Live) Recompiled(prev *Live) bool {
	return prev == nil || prev.Structure.Plan() != l.Structure.Plan() || !sameDatabases(prev.databases, l.databases)
}
