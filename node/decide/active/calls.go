package active

import (
	"context"
	"errors"
	"maps"
	"syscall"
	"time"

	"meridian/cluster"
	"meridian/internal/backoff"
	"meridian/internal/network/arrivals"
	"meridian/node/base/lifecycle"
	"meridian/node/state/election"
)

const (
	callInterval = time.Second
	callTimeout  = 1500 * time.Millisecond
)

var errNotStarted = errors.New("this node does not take part in elections yet")

// caller calls one other node.
type caller struct {
	now  chan struct{} // asks for a call ahead of the schedule
	stop context.CancelFunc
}

// updateCallers starts and stops the callers, and makes them call now if there is news.
func (s *Service) updateCallers(inUse, news bool) {
	wanted := map[cluster.NodeID]bool{}
	for _, n := range s.opts.Cluster.Known() {
		wanted[n.ID] = inUse && n.ID != s.opts.Cluster.ID()
		if wanted[n.ID] && s.callers[n.ID] == nil {
			ctx, stop := context.WithCancel(s.opts.Group.Context())
			c := &caller{make(chan struct{}, 1), stop}
			s.callers[n.ID] = c
			s.opts.Group.Go(func() { s.keepCalling(ctx, n.ID, c.now) })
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

func (s *Service) keepCalling(ctx context.Context, to cluster.NodeID, now <-chan struct{}) {
	var previous exchange
	for ctx.Err() == nil {
		next := time.After(callInterval)
		s.call(ctx, to, &previous)
		select {
		case <-next:
		case <-now:
		case <-ctx.Done():
		}
	}
}

func (s *Service) call(ctx context.Context, to cluster.NodeID, previous *exchange) {
	s.mu.Lock()
	own := s.latest.status
	s.mu.Unlock()
	c := election.Call{To: election.NodeID(to), Arrivals: s.arrivals(), Sent: time.Now()}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reply, err := previous.call(ctx, s.opts.Cluster.Call, to, own)
	c.Reply = reply
	c.Declined, c.Refused = isDeclined(err), errors.Is(err, syscall.ECONNREFUSED)
	c.NoHandshake = errors.Is(err, cluster.ErrHandshake)
	s.step(func(e *election.Election, now time.Time) {
		c.Ended = now
		e.Called(&c)
	})
	s.Wake()
}

func (s *Service) arrivals() election.Arrivals {
	queries := s.opts.Queries()
	out := election.Arrivals{Public: queries.Merge(s.opts.Connections()).AnyPublic(), Query: queries.Remote}
	for _, g := range s.gates.Range {
		out.Request = arrivals.Latest(out.Request, g.(*gate).lastAsked())
	}
	return out
}

// receive takes the status of a node that calls, and returns this node's.
func (s *Service) receive(from cluster.NodeID, theirs *election.Status) (*election.Status, error) {
	id := election.NodeID(from)
	s.step(func(e *election.Election, now time.Time) {
		// A gateway's lease needs a call of its own, so a new confirmation is news for this node too.
		if !maps.Equal(e.Heard(id).Profiles, theirs.Profiles) {
			s.latest.news++
			s.Wake()
		}
		e.Receive(now, id, theirs)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest.status == nil {
		return nil, errNotStarted
	}
	s.election.Replied(time.Now(), id)
	return s.latest.status, nil
}

// lookForSuccessors renews the lease of a gateway that decides alone, if a request needs it.
// While the other location is silent, the first request after a pause in all traffic therefore waits
// for one attempt to connect to that location. An idle gateway cannot check any earlier, because a
// silent standby looks the same as the loss of its own network until the first packet arrives.
func (s *Service) lookForSuccessors(results results) {
	needed := false
	for name, r := range results {
		expires := r.Alone && time.Until(r.OpenUntil) < election.Lease/2
		needed = needed || expires && time.Since(s.gate(name).lastAsked()) < callInterval
	}
	s.mu.Lock()
	successors, timeout := s.election.Successors()
	s.mu.Unlock()
	if !needed || len(successors) == 0 || s.looking.Swap(true) {
		return
	}
	s.opts.Group.Go(func() {
		defer s.looking.Store(false)
		began := time.Now()
		ctx, cancel := context.WithTimeout(s.opts.Group.Context(), timeout)
		defer cancel()
		mayRespond := make(chan bool, len(successors))
		for _, n := range successors {
			s.opts.Group.Go(func() {
				err := s.opts.Cluster.Handshake(ctx, cluster.NodeID(n.ID))
				mayRespond <- err == nil || errors.Is(err, cluster.ErrHandshake) && !n.Hung
			})
		}
		for range successors {
			if <-mayRespond {
				backoff.Sleep(s.opts.Group.Context().Done(), election.Lease) // the next calls decide
				return
			}
		}
		s.step(func(e *election.Election, _ time.Time) { e.Unreachable(began) })
	})
}
