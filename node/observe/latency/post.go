package latency

import (
	"context"
	"errors"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/node/base/members/rpc"
	"meridian/routing/geo/rtt"
)

const (
	callPost rpc.Method[[]byte, []byte] = "latency-post" // adds samples at the learner

	// postTimeout limits Post. It allows for a change of learner.
	postTimeout = 20 * time.Second
	postRetry   = 250 * time.Millisecond
	// earlyRoundGap is the least time between two rounds that posts bring forward.
	earlyRoundGap = 2 * time.Second
)

// errNotReady means that no samples were added, so that it is safe to try again.
var errNotReady = errors.New("no learner is ready")

// post is a batch on its way to the learner's goroutine.
type post struct {
	batch    *rtt.Batch
	accepted chan bool // has room for the result
}

// Post delivers samples to the learner. The batch must not be changed afterwards. The
// learner publishes them without waiting for its next round, usually before Post
// returns. Errors are of the kinds api.Conflict and api.Unavailable.
// If the learner stops before it publishes, as it may while a drill delays that, the samples must be posted again.
func (s *Service) Post(ctx context.Context, batch *rtt.Batch) error {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	for {
		switch mode := s.o.Settings().Mode; {
		case mode == configs.LearnOff:
			return api.Errorf(api.Conflict, "samples are not accepted because geo.learn is off; set it to observe or apply in the service document")
		case mode == "":
			return api.Errorf(api.Unavailable, "this node has no plan in service yet")
		case batch.Len() == 0:
			return nil
		}
		learner, err := s.deliver(ctx, batch)
		if err == nil {
			return nil
		}
		if !errors.Is(err, errNotReady) {
			return api.Errorf(api.Unavailable, "node %s, which learns the latency table, did not confirm the samples, so they may not have been recorded. If it is down, try again when another node has taken over, in about 10 seconds (%v)", learner.Name, err)
		}
		if !backoff.Sleep(ctx.Done(), postRetry) {
			return api.Errorf(api.Unavailable, "the samples were not recorded because no node is ready to learn the latency table; try again")
		}
	}
}

// deliver makes one attempt to hand a batch to the learner, which it returns.
func (s *Service) deliver(ctx context.Context, batch *rtt.Batch) (Node, error) {
	learner, known := s.nodes().learner(s.o.Owners)
	switch {
	case !known || !learner.Reachable: // another node takes over shortly
		return learner, errNotReady
	case learner.ID == s.o.Self:
		return learner, s.submit(ctx, batch)
	}
	body, err := callPost.Call(ctx, s.o.Cluster.Call, learner.ID, encodeBatch(callHeader{Version: s.version()}, batch))
	if err != nil {
		return learner, err
	}
	var result callHeader
	if _, err := decodeMessage(body, &result); err != nil {
		return learner, err
	}
	if !result.Accepted {
		return learner, errNotReady
	}
	if learner.Table = result.Version; learner.Table.Size <= smallTable {
		s.catchUp(ctx, nodeList{learner}) // so that the caller sees its samples at this node
	}
	return learner, nil
}

func (s *Service) servePost(ctx context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	var request callHeader
	batch, err := decodeBatch(body, &request)
	if err != nil {
		return nil, err
	}
	err = errNotReady
	if request.Version.Reset <= s.version().Reset { // otherwise the reset would arrive later and discard the samples
		err = s.submit(ctx, batch)
	}
	if err != nil && !errors.Is(err, errNotReady) {
		return nil, err
	}
	return encodeMessage(callHeader{Version: s.version(), Accepted: err == nil}, nil), nil
}

// submit passes a batch to this node's learner, and waits for the result.
func (s *Service) submit(ctx context.Context, batch *rtt.Batch) error {
	p := post{batch: batch, accepted: make(chan bool, 1)}
	select {
	case s.posts <- p:
	case <-s.stopped:
		return errNotReady
	case <-ctx.Done():
		return errNotReady
	}
	select {
	case accepted := <-p.accepted:
		if !accepted {
			return errNotReady
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// accept adds a posted batch to the estimator, and reports whether it could. It runs a
// round immediately, or after earlyRoundGap if posts follow each other quickly.
func (l *learner) accept(ctx context.Context, batch *rtt.Batch) bool {
	settings := l.s.o.Settings()
	nodes, acting := l.elect(settings)
	if !acting {
		return false
	}
	if l.startEarlyRound() || l.model == nil || l.model.base != nodes.newest() {
		return l.round(ctx, nodes, settings.Interval, batch)
	}
	conditions, ok := l.conditions(nodes)
	if ok {
		l.model.add(conditions, batch)
		l.model.posted, l.earlyDue = true, true
	}
	return ok
}

// startEarlyRound reports whether a round may be brought forward now, and if so, counts it.
func (l *learner) startEarlyRound() bool {
	if time.Since(l.lastEarly) < earlyRoundGap {
		return false
	}
	l.lastEarly = time.Now()
	return true
}
