package history

import (
	"context"
	"errors"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/segmentlog"
)

// deliverTimeout allows for one round trip between distant regions.
const deliverTimeout = 400 * time.Millisecond

// flushTimeout is how long a delivery waits for this node's disk.
const flushTimeout = 200 * time.Millisecond

// DeliverAudit sends the appended records immediately, and waits up to deliverTimeout until another
// node has stored those of the Audit stream. The calls continue after that, until ctx is canceled.
func (r *Replicator) DeliverAudit(ctx context.Context) {
	peers := r.reachable()
	if len(peers) == 0 {
		return
	}
	flushing, stopFlushing := context.WithTimeout(ctx, flushTimeout)
	defer stopFlushing()
	if r.store.Flush(flushing); flushing.Err() != nil {
		r.store.bypassDisk()
	}
	waiting, cancel := context.WithTimeout(ctx, deliverTimeout)
	defer cancel()
	receipts := make(chan error, fanOut)
	awaited := r.requestReceipts(ctx, peers, receipts)
	for range awaited {
		select {
		case err := <-receipts:
			if err == nil {
				return
			}
		case <-waiting.Done():
			r.markLate(awaited)
			return
		}
	}
}

// bypassDisk passes the queued records of the Audit stream to the Replicator, in a segment of their own. They
// stay in the queue, so they are stored twice if the disk recovers.
func (s *Store) bypassDisk() {
	s.mu.Lock()
	defer s.mu.Unlock()
	segment := segmentlog.Segment{ID: s.segmentID(time.Now())}
	for i, e := range s.queue {
		if e.stream.name != Audit || e.sent {
			continue
		}
		if data, _ := s.encode(e, true); data != nil { // the writing goroutine reports the error
			c := segment.Append(e.at, data)
			s.unsent.add(streamChunk{Audit, c})
			segment, e.stream.latest, s.queue[i].sent = c.Segment, c.Segment, true
		}
	}
}

// requestReceipts starts sending to a few nodes, and returns their links. It prefers other
// locations, because a location can be lost as a whole.
func (r *Replicator) requestReceipts(ctx context.Context, peers []cluster.NodeID, receipts chan<- error) []*link {
	remote := map[cluster.NodeID]bool{}
	for _, p := range r.peers.Reachable() {
		remote[p.ID] = string(p.Place) != r.store.opts.Location
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return nil
	}
	r.store.mu.Lock()
	latest := r.store.streams[Audit].latest
	r.store.mu.Unlock()
	r.distribute(peers)
	peers = slices.DeleteFunc(peers, func(id cluster.NodeID) bool { return r.links[id].late })
	if slices.ContainsFunc(peers, func(id cluster.NodeID) bool { return remote[id] }) {
		peers = slices.DeleteFunc(peers, func(id cluster.NodeID) bool { return !remote[id] })
	}
	var awaited []*link
	for _, id := range peers[:min(len(peers), fanOut)] {
		l := r.links[id]
		l.unsent.Confirm, l.unsent.receipts = latest, append(l.unsent.receipts, receipts)
		if !l.sending {
			r.startPut(ctx, id, l)
		}
		awaited = append(awaited, l)
	}
	return awaited
}

// markLate keeps nodes that do not respond from delaying further changes.
func (r *Replicator) markLate(links []*link) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range links {
		l.late = l.sending
	}
}

// confirm returns an error unless this node has a segment of the Audit stream. It first fetches any
// records of the segment that it has missed.
func (r *Replicator) confirm(ctx context.Context, from cluster.NodeID, s segmentlog.Segment) error {
	if s.Length == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, deliverTimeout)
	defer cancel()
	st := r.store.streams[Audit]
	if err := r.fetch(ctx, from, st, []segmentlog.Segment{s}, false); err != nil {
		return err
	}
	if stored, _ := st.log.Lacks(s); stored < s.Length {
		return errors.New("the audit records were not stored")
	}
	return nil
}
