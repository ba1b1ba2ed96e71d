package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/internal/backoff"
	"meridian/internal/random"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

const (
	callPut   rpc.Method[batch, rpc.None]                    = "history-put"
	callIndex rpc.Method[indexRequest, []segmentlog.Segment] = "history-index"
	callGet   rpc.Method[chunkRequest, segmentlog.Chunk]     = "history-get"
)

const (
	maxBatch        = 2 << 20 // bytes that are kept for a node; it fetches the rest
	callTimeout     = 5 * time.Second
	fetchTimeout    = time.Minute
	compareInterval = 5 * time.Minute // between two comparisons with a random node
	retryInterval   = 10 * time.Second
	// refreshTimeout is how long a query waits for other nodes, and then for their records.
	refreshTimeout = 500 * time.Millisecond
	// fanOut is the number of nodes that get new records in one round. The others get them later.
	fanOut = 4
	// maxDiskCalls keeps a frozen disk from occupying the handlers that overrides need too.
	maxDiskCalls = 4
)

// batch holds new records of one node.
type batch struct {
	Chunks []streamChunk `json:"chunks,omitempty"`
	Missed bool          `json:"missed,omitempty"` // some records were not sent, so the receiver must fetch them
	// Confirm makes the call fail unless the receiver then has this segment of the Audit stream.
	Confirm segmentlog.Segment `json:"confirm,omitzero"`

	size     int
	receipts []chan<- error // each gets the result of the call, and has room for it
}

type streamChunk struct {
	Stream Stream `json:"stream"`
	segmentlog.Chunk
}

func (b *batch) add(chunks ...streamChunk) {
	for _, c := range chunks {
		if b.size += len(c.Data); b.size > maxBatch {
			b.Missed = true
		} else if last := len(b.Chunks) - 1; last >= 0 && b.Chunks[last].precedes(c) {
			b.Chunks[last].Chunk = segmentlog.Chunk{Segment: c.Segment, Data: append(b.Chunks[last].Data, c.Data...)}
		} else {
			c.Data = slices.Clip(c.Data) // other batches share it
			b.Chunks = append(b.Chunks, c)
		}
	}
}

func (c streamChunk) precedes(next streamChunk) bool {
	return c.Stream == next.Stream && c.ID == next.ID && c.Length+len(next.Data) == next.Length
}

type indexRequest struct {
	Stream Stream    `json:"stream"`
	Since  time.Time `json:"since,omitzero"`
	Until  time.Time `json:"until,omitzero"`
}

type chunkRequest struct {
	Stream Stream `json:"stream"`
	segmentlog.ID
	Offset int `json:"offset"`
}

// Replicator exchanges the records of a Store with the other nodes.
type Replicator struct {
	store     *Store
	peers     members.Peers
	diskCalls chan struct{} // a semaphore
	sending   sync.WaitGroup
	tasks     []chan struct{} // a semaphore for each background task that uses the disk

	mu      sync.Mutex
	links   map[cluster.NodeID]*link // the reachable nodes
	stopped bool
}

// link is the state of the exchange with one node.
type link struct {
	unsent  batch
	sending bool
	late    bool      // DeliverAudit has timed out, and no call has succeeded since
	synced  bool      // this node has fetched all that the other one had
	retryAt time.Time // after a failed fetch
}

// NewReplicator registers the handlers for the calls of other nodes.
func NewReplicator(s *Store, peers members.Peers) *Replicator {
	r := &Replicator{store: s, peers: peers, diskCalls: make(chan struct{}, maxDiskCalls)}
	callPut.Handle(peers, func(ctx context.Context, from cluster.NodeID, b batch) (rpc.None, error) {
		return usingDisk(r, func(from cluster.NodeID, b batch) (rpc.None, error) {
			r.servePut(from, b)
			return rpc.None{}, r.confirm(ctx, from, b.Confirm)
		})(ctx, from, b)
	})
	callIndex.Handle(peers, usingDisk(r, func(_ cluster.NodeID, q indexRequest) ([]segmentlog.Segment, error) {
		if s.streams[q.Stream] == nil {
			return nil, nil
		}
		return s.Log(q.Stream).Segments(q.Since, q.Until), nil
	}))
	callGet.Handle(peers, usingDisk(r, func(_ cluster.NodeID, q chunkRequest) (segmentlog.Chunk, error) {
		if s.streams[q.Stream] == nil {
			return segmentlog.Chunk{}, fmt.Errorf("unknown history stream %.40q", q.Stream)
		}
		return s.Log(q.Stream).Export(q.ID, q.Offset)
	}))
	return r
}

func usingDisk[Req, Resp any](r *Replicator, serve func(cluster.NodeID, Req) (Resp, error)) rpc.Handler[Req, Resp] {
	return func(_ context.Context, from cluster.NodeID, request Req) (none Resp, _ error) {
		select {
		case r.diskCalls <- struct{}{}:
			defer func() { <-r.diskCalls }()
			return serve(from, request)
		case <-time.After(time.Second):
			return none, errors.New("the disk is busy")
		}
	}
}

// Start starts the Store and the background tasks.
func (r *Replicator) Start(g *lifecycle.Group) {
	r.store.Start()
	r.every(g, "history limits", 10*time.Second, r.maintain)
	if r.store.opts.Clustered {
		g.Every("history sending", time.Second, func() { r.send(g.Context(), false) })
		r.every(g, "history fetching", time.Second, func() { r.catchUp(g.Context()) })
		g.Every("history comparison", compareInterval, func() {
			if peers := r.reachable(); len(peers) > 0 {
				r.markUnsynced(peers[0])
			}
		})
	}
}

// every runs a periodic task that uses the disk, without letting it block the node's shutdown.
func (r *Replicator) every(g *lifecycle.Group, name string, period time.Duration, task func()) {
	slot := make(chan struct{}, 1)
	r.tasks = append(r.tasks, slot)
	g.Every(name, period, func() {
		_, err := Detach(g.Context(), slot, func() (none struct{}, _ error) {
			task()
			return none, nil
		})
		if err != nil && g.Context().Err() == nil {
			r.store.opts.Logger.Error("history task failed", "task", name, "error", err)
		}
	})
}

func (r *Replicator) maintain() {
	for _, st := range r.store.streams {
		r.checkFiles(st)
	}
	r.store.Maintain(time.Now())
}

// checkFiles arranges for deleted segments to be fetched again.
func (r *Replicator) checkFiles(st *stream) {
	if st.log.ForgetDeleted() {
		for _, peer := range r.reachable() {
			r.markUnsynced(peer)
		}
	}
}

// Stop saves and sends the last records. It gives up after a second.
func (r *Replicator) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	r.store.Stop(ctx)
	r.mu.Lock()
	r.stopped = true
	r.mu.Unlock()
	r.sending.Wait()
	r.send(ctx, true)
	r.sending.Wait()
	for _, slot := range r.tasks {
		select {
		case slot <- struct{}{}:
		case <-ctx.Done():
		}
	}
	return nil
}

// reachable lists the reachable nodes in random order.
func (r *Replicator) reachable() (ids []cluster.NodeID) {
	if !r.store.opts.Clustered {
		return nil
	}
	for _, p := range r.peers.Reachable() {
		ids = append(ids, p.ID)
	}
	random.Shuffle(r.store.opts.Random, ids)
	return ids
}

// SendNow sends the appended records without waiting for the next round.
func (r *Replicator) SendNow(ctx context.Context) {
	flushing, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	r.store.Flush(flushing)
	r.send(ctx, false)
}

// send starts sending the new records. A slow node does not delay the others.
func (r *Replicator) send(ctx context.Context, final bool) {
	peers := r.reachable()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped && !final {
		return
	}
	r.distribute(peers)
	calls := 0
	for _, id := range peers {
		l := r.links[id]
		if !l.sending && (l.unsent.Missed || len(l.unsent.Chunks) > 0) && (calls < fanOut || final) {
			calls++
			r.startPut(ctx, id, l)
		}
	}
}

// distribute queues the new records for each reachable node. The caller must hold mu.
func (r *Replicator) distribute(peers []cluster.NodeID) {
	r.store.mu.Lock()
	fresh := r.store.unsent
	r.store.unsent = batch{}
	r.store.mu.Unlock()
	links := make(map[cluster.NodeID]*link, len(peers))
	for _, id := range peers {
		l := r.links[id]
		if l == nil {
			l = &link{unsent: batch{Missed: true}}
		}
		links[id] = l
		l.unsent.add(fresh.Chunks...)
		l.unsent.Missed = l.unsent.Missed || fresh.Missed
	}
	r.links = links
}

// startPut starts sending the queued records of an idle link. The caller must hold mu.
func (r *Replicator) startPut(ctx context.Context, to cluster.NodeID, l *link) {
	b := l.unsent
	l.unsent, l.sending = batch{}, true
	r.sending.Go(func() { r.put(ctx, to, l, b) })
}

// put sends a batch, and keeps it for the next attempt if that fails.
func (r *Replicator) put(ctx context.Context, to cluster.NodeID, l *link, b batch) {
	_, err := callPut.Call(ctx, r.transport(callTimeout), to, b)
	r.mu.Lock()
	defer r.mu.Unlock()
	l.sending = false
	for _, receipt := range b.receipts {
		receipt <- err
	}
	if err == nil {
		l.late = false
	} else {
		l.requeue(b)
	}
	if len(l.unsent.receipts) > 0 && !r.stopped {
		r.startPut(ctx, to, l)
	}
}

// requeue puts the records of a failed call before the queued ones.
func (l *link) requeue(b batch) {
	if b.size > maxBatch/8 { // the link may be too slow for callTimeout
		b = batch{Missed: true}
	}
	b.add(l.unsent.Chunks...)
	b.Missed = b.Missed || l.unsent.Missed
	b.Confirm, b.receipts = l.unsent.Confirm, l.unsent.receipts
	l.unsent = b
}

func (r *Replicator) servePut(from cluster.NodeID, b batch) {
	for _, c := range b.Chunks {
		if st := r.store.streams[c.Stream]; st != nil && (c.Author != r.peers.NameOf(from) || st.log.Write(c.Chunk) != nil) {
			b.Missed = true
		}
	}
	if b.Missed {
		r.markUnsynced(from)
	}
}

func (r *Replicator) markUnsynced(peer cluster.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.links[peer]; l != nil {
		l.synced = false
	}
}

// takeUnsynced returns a node that may have records which this one lacks, and marks it as synced.
func (r *Replicator) takeUnsynced() (peer cluster.NodeID, _ *link) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, l := range r.links {
		if !l.synced && time.Now().After(l.retryAt) {
			l.synced = true
			return id, l
		}
	}
	return peer, nil
}

// catchUp fetches the missing records from one node, slowly enough not to disturb serving.
func (r *Replicator) catchUp(ctx context.Context) {
	peer, l := r.takeUnsynced()
	if l == nil {
		return
	}
	for _, st := range r.store.streams {
		index, err := callIndex.Call(ctx, r.transport(callTimeout), peer, indexRequest{Stream: st.name})
		if err == nil {
			err = r.fetch(ctx, peer, st, index, true)
		}
		if err != nil {
			r.store.opts.Logger.Debug("history not fetched", "peer", r.peers.NameOf(peer), "error", err)
			r.mu.Lock()
			l.synced, l.retryAt = false, time.Now().Add(retryInterval)
			r.mu.Unlock()
			return
		}
	}
}

// fetch copies segments, newest first, until the older ones no longer fit.
func (r *Replicator) fetch(ctx context.Context, peer cluster.NodeID, st *stream, index []segmentlog.Segment, paced bool) error {
	slices.SortFunc(index, func(a, b segmentlog.Segment) int { return cmp.Compare(b.End, a.End) })
	for _, s := range index {
		offset, lacks := st.log.Lacks(s)
		if !lacks {
			continue
		}
		if !st.log.Writable() {
			return errors.New("the disk is not writable")
		}
		c, err := callGet.Call(ctx, r.transport(fetchTimeout), peer, chunkRequest{st.name, s.ID, offset})
		if err != nil {
			return err
		}
		began := time.Now()
		if err := st.log.Write(c); err != nil { // another node may have an intact copy
			r.store.opts.Logger.Warn("history segment not copied", "peer", r.peers.NameOf(peer), "stream", string(st.name), "error", err)
		}
		st.maintain(began)
		if paced {
			backoff.Sleep(ctx.Done(), min(lifecycle.Cooldown(time.Since(began)), time.Second))
		}
	}
	return nil
}

// Refresh tries briefly to get the latest records of a period from all reachable nodes, and
// returns the stream's log. complete is false if a node may have records that are not here yet.
func (r *Replicator) Refresh(ctx context.Context, name Stream, since, until time.Time) (log *segmentlog.Log, complete bool) {
	return r.store.Log(name), len(r.Pull(ctx, name, since, until)) == 0
}

// Pull is like Refresh, but returns the names of the nodes whose records it could not get in time.
func (r *Replicator) Pull(ctx context.Context, name Stream, since, until time.Time) (failed []string) {
	ctx, cancel := context.WithTimeout(ctx, 2*refreshTimeout)
	defer cancel()
	peers := r.reachable()
	indexes, errs := rpc.Each(peers, func(peer cluster.NodeID) ([]segmentlog.Segment, error) {
		return callIndex.Call(ctx, r.transport(refreshTimeout), peer, indexRequest{name, since, until})
	})
	r.store.Flush(ctx)
	r.checkFiles(r.store.streams[name])
	for i, index := range indexes {
		if errs[i] != nil || r.fetch(ctx, peers[i], r.store.streams[name], index, false) != nil {
			failed = append(failed, r.peers.NameOf(peers[i]))
		}
	}
	return failed
}

func (r *Replicator) transport(timeout time.Duration) rpc.Transport {
	return rpc.WithTimeout(r.peers.CallAlive, timeout)
}
