package publisher

import (
	"meridian/node/base/lifecycle"
	"meridian/node/state/snapshot"
	"meridian/routing/geo/rtt"
)

// The client table must be rebuilt when a learned table changes a route or a geo
// database is replaced. That can take seconds, so it runs in the background, one
// rebuild at a time. If the plan changes during a rebuild, the result is dropped and
// the rebuild starts again.

// rebuild is the result of rebuilding the client table.
type rebuild struct {
	from *snapshot.Generation // the active plan when the rebuild started
	next *snapshot.Live       // not published yet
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
func (p *Publisher) CheckClientTable() { lifecycle.Signal(p.checkTable) }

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
		next, err := l.WithLearned(learned)
		done <- rebuild{l.Generation, next, err}
	}()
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
