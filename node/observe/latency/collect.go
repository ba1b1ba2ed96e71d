package latency

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/routing/geo/rtt"
)

const (
	callTake rpc.Method[[]byte, []byte] = "latency-take" // returns the samples that the node has collected

	// maxReplyWait is the longest that a round waits for samples. Later replies are
	// used in the next round.
	maxReplyWait = 2 * time.Second
	takeTimeout  = time.Minute
	// clockTolerance is the largest difference between clocks that is ignored.
	clockTolerance = time.Minute
)

// callHeader is the header of the requests and replies of callTake and callPost.
type callHeader struct {
	Version  nodereport.TableVersion `json:"version"`            // of the sender's table
	Clock    time.Time               `json:"clock,omitzero"`     // in a reply to callTake
	Accepted bool                    `json:"accepted,omitempty"` // in a reply to callPost
}

// reply is the result of asking one node for its samples.
type reply struct {
	node   Node // with the version from the reply
	batch  *rtt.Batch
	offset time.Duration // how far the node's clock is ahead of this node's
	err    error
}

// take returns this node's version and, for a learner that has seen the same resets
// as this node, its samples.
func (s *Service) take(learner nodereport.TableVersion) (nodereport.TableVersion, *rtt.Batch) {
	s.collecting.Lock()
	defer s.collecting.Unlock()
	own := s.version()
	if own.Reset != learner.Reset {
		return own, &rtt.Batch{}
	}
	return own, s.o.Samples.Take()
}

func (s *Service) serveTake(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	var request callHeader
	if _, err := decodeMessage(body, &request); err != nil {
		return nil, err
	}
	version, batch := s.take(request.Version)
	return encodeBatch(callHeader{Version: version, Clock: s.o.Now()}, batch), nil
}

// ask takes the samples of another node.
func (s *Service) ask(ctx context.Context, node Node) reply {
	request := encodeMessage(callHeader{Version: s.version()}, nil)
	body, err := callTake.Call(ctx, rpc.WithTimeout(s.o.Cluster.Call, takeTimeout), node.ID, request)
	if err != nil {
		return reply{node: node, err: err}
	}
	var header callHeader
	batch, err := decodeBatch(body, &header)
	node.Table = header.Version
	return reply{node: node, batch: batch, offset: header.Clock.Sub(s.o.Now()), err: err}
}

// collect takes the samples of all reachable nodes, waiting for a limited time. It
// also returns how many nodes replied to this round's requests, including this one.
func (l *learner) collect(ctx context.Context, nodes nodeList, wait time.Duration) (replies []reply, inContact int) {
	asked := map[cluster.NodeID]bool{}
	receive := func(r reply) {
		delete(l.pending, r.node.ID)
		if r.err != nil {
			l.s.o.Logger.Debug("latency samples not collected", "peer", r.node.Name, "error", r.err)
		} else {
			replies = append(replies, r)
		}
	}
	for len(l.replies) > 0 { // late replies to earlier rounds
		receive(<-l.replies)
	}
	for _, node := range nodes.peers(l.s.o.Self) {
		if !l.pending[node.ID] {
			l.pending[node.ID], asked[node.ID] = true, true
			l.calls.Go(func() {
				select {
				case l.replies <- l.s.ask(ctx, node):
				case <-ctx.Done():
				}
			})
		}
	}
	own := reply{node: nodes.find(l.s.o.Self)}
	own.node.Table, own.batch = l.s.take(l.s.version())
	replies, inContact = append(replies, own), 1

	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for len(asked) > 0 {
		select {
		case r := <-l.replies:
			receive(r)
			if asked[r.node.ID] && r.err == nil {
				inContact++
			}
			delete(asked, r.node.ID)
		case <-waiting.Done():
			return replies, inContact
		}
	}
	return replies, inContact
}

// clockOffset returns how far the median clock of the nodes is ahead of this node's.
// A learner whose own clock is far ahead would otherwise let all samples fade. Of two
// medians it takes the earlier one, for the same reason.
func clockOffset(replies []reply) time.Duration {
	offsets := make([]time.Duration, len(replies))
	for i := range replies {
		offsets[i] = replies[i].offset
	}
	slices.Sort(offsets)
	if median := offsets[(len(offsets)-1)/2]; median.Abs() > clockTolerance {
		return median
	}
	return 0
}

// encodeBatch returns a message with samples. An empty batch has no payload.
func encodeBatch(header any, batch *rtt.Batch) []byte {
	var payload []byte
	if batch.Len() > 0 {
		payload, _ = batch.MarshalBinary() // it cannot fail
	}
	return encodeMessage(header, payload)
}

func decodeBatch(message []byte, header any) (*rtt.Batch, error) {
	payload, err := decodeMessage(message, header)
	if err != nil {
		return nil, err
	}
	batch := &rtt.Batch{}
	if len(payload) > 0 {
		if err := batch.UnmarshalBinary(payload); err != nil {
			return nil, fmt.Errorf("decoding samples: %w", err)
		}
	}
	return batch, nil
}
