package demo

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"meridian/admin/api"
)

// observation is a change as seen at one name server.
type observation struct {
	server        place
	firstProbe    time.Time // first probe that detected the change; zero if unknown
	statusChanged time.Time // when the node registered the change; zero if it did not
	changed       time.Time // first changed answer; zero if none changed
	before        []netip.Addr
	after         []netip.Addr
}

// Timing of a watch.
const (
	sweepEvery  = 10 * time.Millisecond
	askEvery    = 5               // number of sweeps between two admin API calls
	answerDelay = 1 * time.Second // how long answers may lag behind the last status change
	overtime    = 5 * time.Second // how long to keep watching after the time limit
)

// watch observes one name server during one change.
type watch struct {
	site    *site
	clients []sampleClient
	seen    observation
	sweeps  int // number of sweeps since the first changed answer

	incident incidentFunc
	all      *statusChanges

	warmUp time.Duration // how long answers keep changing after the health status
}

// incidentFunc reads the timeline of a change from a node. It returns nil until the
// node has registered the change.
type incidentFunc func(context.Context, *site) (*api.Incident, error)

// runWatches runs all watches until each has seen the change or the deadline has
// passed. Reaching the deadline is not an error, but cancellation of ctx is.
func runWatches(ctx context.Context, watches []*watch, deadline time.Time, incident incidentFunc) error {
	bounded, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	var g errgroup.Group
	all := &statusChanges{missing: len(watches)}
	for _, w := range watches {
		w.incident, w.all = incident, all
		g.Go(func() error { return w.run(bounded) })
	}
	return errors.Join(g.Wait(), ctx.Err())
}

// watchesOf records the answers of each server before the change.
func watchesOf(sites []*site, clients []sampleClient) ([]*watch, error) {
	var out []*watch
	for _, s := range sites {
		now, err := sweep(s, clients)
		if err != nil {
			return nil, err
		}
		out = append(out, &watch{site: s, clients: clients, seen: observation{server: s.place, before: now, after: now}})
	}
	return out, nil
}

// run watches until the change is complete or ctx is canceled.
func (w *watch) run(ctx context.Context) error {
	round := 0
	err := poll(ctx, sweepEvery, func() (bool, error) {
		round++
		swept := time.Now() // taken first, because answers may change during the admin API call
		if err := w.sweep(); err != nil {
			return false, err
		}
		if round%askEvery == 0 && w.seen.statusChanged.IsZero() {
			if err := w.readIncident(ctx); err != nil {
				return false, err
			}
		}
		return w.isComplete(swept) && (w.warmUp == 0 || swept.Sub(w.seen.statusChanged) > w.warmUp), nil
	})
	if ctx.Err() == nil {
		return err
	}
	return nil // the report shows what did not change in time
}

// sweep queries the answers for all clients. It keeps recording after the first change,
// because one sweep can see a mix of old and new answers.
func (w *watch) sweep() error {
	now, err := sweep(w.site, w.clients)
	if err != nil {
		return err
	}
	if w.seen.changed.IsZero() && !slices.Equal(now, w.seen.before) {
		w.seen.changed = time.Now()
	}
	if !w.seen.changed.IsZero() {
		w.sweeps++
		w.seen.after = now
	}
	return nil
}

func (w *watch) readIncident(ctx context.Context) error {
	in, err := w.incident(ctx, w.site)
	if err != nil || in == nil {
		return err
	}
	w.seen.statusChanged = in.Verdict
	w.all.add(in.Verdict)
	if in.FirstProbe != nil {
		w.seen.firstProbe = *in.FirstProbe
	}
	return nil
}

func (w *watch) isComplete(now time.Time) bool {
	if w.seen.statusChanged.IsZero() {
		return false
	}
	return w.sweeps > 1 || w.all.settled(now)
}

// statusChanges tracks which of the watched nodes have registered a change. Nodes
// answer according to the quorum, so the first node to detect a change may have to wait
// for the others before its answers change.
type statusChanges struct {
	mu      sync.Mutex
	missing int // nodes that have not registered the change yet
	last    time.Time
}

// add records the time at which one more node registered the change.
func (f *statusChanges) add(verdict time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missing--
	if verdict.After(f.last) {
		f.last = verdict
	}
}

// settled reports whether all nodes registered the change more than answerDelay ago.
func (f *statusChanges) settled(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.missing <= 0 && now.Sub(f.last) > answerDelay
}
