package load

import (
	"context"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/autoscale"
	"meridian/internal/backoff"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/routing"
)

const (
	// callLoad is the RPC method that returns a node's time series for a location.
	callLoad rpc.Method[[]byte, history] = "load"
	// After it starts, a node tries to fetch older history from other nodes every
	// catchUpEvery, for up to catchUpFor.
	catchUpFor   = 5 * time.Minute
	catchUpEvery = 2 * time.Second
)

// history is the response to callLoad.
type history struct {
	Now    time.Time // the current time on the responding node
	Series []namedSeries
}

// namedSeries is a series with its key.
type namedSeries struct {
	Key  autoscale.Series
	Held *series
}

// serveHistory handles callLoad. The body is the name of a location.
func (l *Tracker) serveHistory(_ context.Context, _ cluster.NodeID, place []byte) (history, error) {
	return l.history(routing.LocationName(place), time.Now()), nil
}

func (l *Tracker) history(place routing.LocationName, now time.Time) history {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := history{Now: now}
	for key, s := range l.series[place] {
		out.Series = append(out.Series, namedSeries{key, s.clone()})
	}
	return out
}

// CatchUp copies the time series of the longest-running node, so that this node can
// evaluate rules without first collecting a full window of samples. It returns after
// catchUpFor, or when ctx is done.
func (l *Tracker) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpFor)
	defer cancel()
	for range backoff.Polls(ctx.Done(), catchUpEvery) {
		for _, place := range l.unfetched() {
			if err := l.fetch(ctx, place); err != nil {
				l.opts.Logger.Debug("load history not fetched", "location", string(place), "error", err)
			}
		}
	}
}

// unfetched lists the locations that have a series whose history has not been fetched
// yet.
func (l *Tracker) unfetched() []routing.LocationName {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []routing.LocationName
	for place, all := range l.series {
		for _, s := range all {
			if !s.fetched {
				out = append(out, place)
				break
			}
		}
	}
	return out
}

// fetch copies the series of a location from the first older node that responds.
func (l *Tracker) fetch(ctx context.Context, place routing.LocationName) (err error) {
	for _, from := range l.olderNodes() {
		var h history
		if h, err = callLoad.Call(ctx, l.opts.Peers.CallAlive, from.ID, []byte(place)); err != nil {
			continue
		}
		l.adopt(place, h, time.Now())
		return nil
	}
	return err
}

// olderNodes lists the reachable nodes that started before this one, oldest first.
func (l *Tracker) olderNodes() []members.Registration {
	reports := l.opts.Peers.Reports()
	nodes := slices.DeleteFunc(l.opts.Peers.Reachable(), func(r members.Registration) bool {
		started := reports[r.ID].Started // zero if the node has not reported yet
		return started.IsZero() || !started.Before(l.opts.Started)
	})
	slices.SortFunc(nodes, func(a, b members.Registration) int { return reports[a.ID].Started.Compare(reports[b.ID].Started) })
	return nodes
}

// adopt merges another node's history into this node's series.
func (l *Tracker) adopt(place routing.LocationName, h history, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, theirs := range h.Series {
		if s := l.series[place][theirs.Key]; s != nil && theirs.Held != nil {
			s.fetched = s.fetched || s.adopt(theirs.Held, now.Sub(h.Now))
		}
	}
}
