package active

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/state/election"
)

const (
	callInterval = time.Second
	callTimeout  = 1500 * time.Millisecond
	// A call on a new connection may take dialTrips round trips and dialMargin.
	dialTrips, dialMargin = 4, 150 * time.Millisecond
)

var errNotStarted = errors.New("this node does not take part in elections yet")

// caller calls one other node.
type caller struct {
	now       chan struct{} // asks for a call ahead of the schedule
	stop      context.CancelFunc
	roundTrip atomic.Int64 // of the fastest call; 0 if none has succeeded
}

// updateCallers starts and stops the callers, and makes them call now if there is news.
func (s *Service) updateCallers(inUse, news bool) {
	wanted := map[cluster.NodeID]bool{}
	for _, n := range s.opts.Cluster.Known() {
		wanted[n.ID] = inUse && n.ID != s.opts.Cluster.ID()
		if wanted[n.ID] && s.callers[n.ID] == nil {
			ctx, stop := context.WithCancel(s.opts.Group.Context())
			c := &caller{now: make(chan struct{}, 1), stop: stop}
			s.callers[n.ID] = c
			s.opts.Group.Go(func() { s.keepCalling(ctx, n.ID, c) })
		}
	}
	for id, c := range s.callers {
		if !wanted[id] {
			c.stop()
			delete(s.callers, id)
			s.exchanges.latest.Delete(id)
		} else if news {
			lifecycle.Signal(c.now)
		}
	}
}

func (s *Service) keepCalling(ctx context.Context, to cluster.NodeID, c *caller) {
	var previous exchange
	for ctx.Err() == nil {
		next, sent := time.After(callInterval), time.Now()
		if s.call(ctx, to, &previous, callTimeout) {
			took := max(int64(time.Since(sent)), 1)
			c.roundTrip.Store(min(took, cmp.Or(c.roundTrip.Load(), took)))
		}
		select {
		case <-next:
		case <-c.now:
		case <-ctx.Done():
		}
	}
}

func (s *Service) call(ctx context.Context, to cluster.NodeID, previous *exchange, timeout time.Duration) (ok bool) {
	s.mu.Lock()
	own := s.latest.status
	s.mu.Unlock()
	sent := time.Now()
	reply, _ := previous.call(ctx, rpc.WithTimeout(s.opts.Cluster.Call, timeout), to, own)
	s.step(func(e *election.Election, now time.Time) { e.Called(election.NodeID(to), sent, now, reply) })
	return reply.Status != nil
}

// resolveDoubts calls the silent nodes once if a request waits for that. See gate.doubts.
func (s *Service) resolveDoubts(o outcome) {
	var doubted []*gate
	for name := range o.results {
		if g := s.gate(name); g.isDoubted() {
			doubted = append(doubted, g)
		}
	}
	if doubted == nil || s.resolving.Swap(true) {
		return
	}
	callers := maps.Clone(s.callers)
	s.opts.Group.Go(func() {
		rpc.Each(slices.Collect(maps.Keys(callers)), func(id cluster.NodeID) (bool, error) {
			roundTrip := cmp.Or(time.Duration(callers[id].roundTrip.Load()), dialMargin)
			silent := !slices.Contains(o.status.Hears, election.NodeID(id))
			return silent && s.call(s.opts.Group.Context(), id, &exchange{}, dialMargin+dialTrips*roundTrip), nil
		})
		for _, g := range doubted {
			g.checked()
		}
		s.resolving.Store(false)
		s.Wake()
	})
}

// receive takes the status of a node that calls, and returns this node's.
func (s *Service) receive(from cluster.NodeID, theirs *election.Status) (election.Reply, error) {
	o := s.step(func(e *election.Election, now time.Time) { e.Receive(now, election.NodeID(from), theirs) })
	if o.status == nil {
		return election.Reply{}, errNotStarted
	}
	return election.Reply{Status: o.status, Lease: max(0, time.Until(o.leaseUntil))}, nil
}
