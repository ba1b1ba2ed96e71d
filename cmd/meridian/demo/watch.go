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

// sighting is a change as seen at one name server.
type sighting struct {
	server     place
	firstProbe time.Time // first probe that detected it; zero: unknown
	verdict    time.Time // zero: there was none
	changed    time.Time // first changed answer; zero: none changed
	before     []netip.Addr
	after      []netip.Addr
}

// Timing of a watch.
const (
	sweepEvery  = 10 * time.Millisecond
	askEvery    = 5               // sweeps between two calls of the admin API
	answerDelay = 1 * time.Second // how long answers may take to follow the last verdict
	overtime    = 5 * time.Second // how much longer than promised to watch
)

// watch is one server being watched for one change.
type watch struct {
	site    *site
	clients []sampleClient
	line    *line
	seen    sighting
	sweeps  int // since the first changed answer

	known known
	all   *findings
}

// known reads the timeline of a change from a node; nil until there is one.
type known func(context.Context) (*api.Incident, error)

// runAll watches every server until the change has arrived there or the
// deadline has passed. Its error is that of ctx if that has ended.
func runAll(ctx context.Context, watches []*watch, deadline time.Time, asks func(*site) known) error {
	bounded, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	var g errgroup.Group
	all := &findings{missing: len(watches)}
	for _, w := range watches {
		w.known, w.all = asks(w.site), all
		g.Go(func() error { return w.run(bounded) })
	}
	return errors.Join(g.Wait(), ctx.Err())
}

// newWatch connects to a server and records its answers before the change.
func newWatch(s *site, clients []sampleClient) (*watch, error) {
	l, err := dial(s.dns)
	if err != nil {
		return nil, err
	}
	w := &watch{site: s, clients: clients, line: l, seen: sighting{server: s.place}}
	if w.seen.before, err = sweep(l, clients); err != nil {
		l.close()
		return nil, err
	}
	w.seen.after = w.seen.before
	return w, nil
}

func watchesOf(sites []*site, clients []sampleClient) ([]*watch, error) {
	var out []*watch
	for _, s := range sites {
		w, err := newWatch(s, clients)
		if err != nil {
			return out, err
		}
		out = append(out, w)
	}
	return out, nil
}

func closeWatches(watches []*watch) {
	for _, w := range watches {
		w.line.close()
	}
}

// run watches until the change is over or ctx ends.
func (w *watch) run(ctx context.Context) error {
	round := 0
	err := until(ctx, sweepEvery, func() (bool, error) {
		round++
		swept := time.Now() // answers may change while the node is asked
		if err := w.sweep(); err != nil {
			return false, err
		}
		if round%askEvery == 0 && w.seen.verdict.IsZero() {
			if err := w.ask(ctx); err != nil {
				return false, err
			}
		}
		return w.over(swept), nil
	})
	if ctx.Err() == nil {
		return err
	}
	return nil // the report shows what did not change in time
}

// sweep checks the answers. Those after the first change are recorded one sweep
// later, because one sweep may see both old and new ones.
func (w *watch) sweep() error {
	now, err := sweep(w.line, w.clients)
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

func (w *watch) ask(ctx context.Context) error {
	in, err := w.known(ctx)
	if err != nil || in == nil {
		return err
	}
	w.seen.verdict = in.Verdict
	w.all.add(in.Verdict)
	if in.FirstProbe != nil {
		w.seen.firstProbe = *in.FirstProbe
	}
	return nil
}

func (w *watch) over(now time.Time) bool {
	if w.seen.verdict.IsZero() {
		return false
	}
	return w.sweeps > 1 || w.all.settled(now)
}

// findings are the verdicts of all servers that are watched for one change.
// Nodes answer by the quorum's verdict, so the first to detect a change may
// have to wait for the others before its answers change.
type findings struct {
	mu      sync.Mutex
	missing int // servers without a verdict
	last    time.Time
}

// add adds the verdict of one more server.
func (f *findings) add(verdict time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missing--
	if verdict.After(f.last) {
		f.last = verdict
	}
}

// settled reports whether every server has had its verdict for longer than
// answers may take to follow.
func (f *findings) settled(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.missing <= 0 && now.Sub(f.last) > answerDelay
}
