package replica

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/backoff"
	"meridian/node/base/members/rpc"
	"meridian/routing"
)

// send broadcasts records. If change is not nil, it also pushes them to every node that
// uses them, and returns their progress.
func (t *AnyTable) send(messages [][]byte, change *api.Change) *Change {
	s := t.set
	if n := s.network.Load(); n != nil { // otherwise the other nodes get the records when they next synchronize
		for _, message := range messages {
			n.cluster.Broadcast(t.Kind, message)
		}
	}
	if change == nil {
		return nil
	}
	now := time.Now()
	c := &Change{
		Accepted: now.Add(change.At.Sub(now)), // change.At with a monotonic clock reading
		change:   *change, updated: make(chan struct{}),
		nodes: map[cluster.NodeID]*progress{s.ID(): {name: s.o.Name, location: s.o.Location}},
	}
	for _, p := range s.peers() {
		if t.Role != "" && !p.Has(t.Role) {
			continue
		}
		c.nodes[p.id] = &progress{name: p.Name, location: routing.LocationName(p.Location)}
		if p.gossip.State != cluster.Alive {
			c.nodes[p.id].lost, c.nodes[p.id].stopped = p.gossip.Since, p.State == intent.Leaving
		}
	}
	s.add(c)
	for id := range c.nodes {
		if id != s.ID() {
			s.o.Group.Go(func() { t.deliver(c, id, messages) })
		}
	}
	return c
}

const (
	firstRetry = 250 * time.Millisecond
	maxRetry   = 5 * time.Second
	// maxRetryAge is how long a change is retried. After that, gossip delivers it when the
	// node returns.
	maxRetryAge = 10 * time.Minute
)

// deliver pushes a change to one node until the node has applied it, or until so many
// changes have followed that nobody can ask for its progress. If the change has been undone
// meanwhile, it pushes the newer records, so that a node that returns does not act on the old ones.
// Records that have expired are left out, because there is nothing left to apply.
func (t *AnyTable) deliver(c *Change, to cluster.NodeID, messages [][]byte) {
	ctx, sent := t.set.o.Group.Context(), time.Now()
	for attempt := 0; time.Since(sent) < maxRetryAge && !c.forgotten.Load(); attempt++ {
		var current [][]byte
		for _, m := range messages {
			current = append(current, t.ledger.Current(m)...)
		}
		reply, err := t.pushTo(ctx, to, current)
		if ctx.Err() != nil {
			return
		}
		if c.record(to, reply, err); err == nil && reply.Applied && (!reply.Saving || c.stored()) {
			return
		}
		if !backoff.Sleep(ctx.Done(), backoff.Delay(firstRetry, maxRetry, attempt)) {
			return
		}
	}
}

// trackLocal records this node's own progress with a change. applyErr is the result of
// applying it.
func (s *Set) trackLocal(c *Change, saving *pendingSave, applyErr error) {
	c.update(s.ID(), func(p *progress) { p.applied, p.ms = true, api.Millis(time.Since(c.Accepted)) })
	if !errors.Is(applyErr, ErrNotSaved) {
		applyErr = nil // status reports it
	}
	record := func(err error) {
		c.update(s.ID(), func(p *progress) {
			c.saveErr = cmp.Or(applyErr, err)
			p.tried, p.durable, p.saving = true, c.saveErr == nil, errors.Is(err, errSlowDisk)
		})
	}
	s.o.Group.Go(func() {
		err := saving.wait(s.diskPatience(saveGrace))
		if record(err); errors.Is(err, errSlowDisk) {
			record(saving.wait(time.Minute))
		}
	})
}

// pushTo pushes records to one node. If they need several calls, it returns the last reply, which
// covers the earlier records too, because a node applies and saves its whole table.
func (t *AnyTable) pushTo(ctx context.Context, to cluster.NodeID, messages [][]byte) (Reply, error) {
	for ; len(messages) > MaxPush; messages = messages[MaxPush:] {
		if reply, err := t.pushPart(ctx, to, messages[:MaxPush]); err != nil {
			return reply, err
		}
	}
	return t.pushPart(ctx, to, messages)
}

func (t *AnyTable) pushPart(ctx context.Context, to cluster.NodeID, messages [][]byte) (Reply, error) {
	n, timeout := t.set.network.Load(), NodeTimeout
	if n.cluster.Reaches(to) {
		timeout = cmp.Or(t.ApplyTimeout, timeout)
	}
	return methodPush.Call(ctx, rpc.WithTimeout(n.cluster.Call, timeout), to, Push{t.Kind, messages})
}

// PushOnce pushes the records of a key to all other nodes, and waits until all have replied
// or ctx is canceled.
func (t *AnyTable) PushOnce(ctx context.Context, key string) {
	var all sync.WaitGroup
	for _, p := range t.set.peers() {
		all.Go(func() {
			if _, err := t.pushTo(ctx, p.id, t.Messages(key)); err != nil {
				t.set.o.Logger.Debug("push failed", "peer", p.Name, "error", err)
			}
		})
	}
	all.Wait()
}

// Messages returns the records of a key for Receive on another node.
func (t *AnyTable) Messages(key string) (messages [][]byte) {
	for _, e := range t.ledger.Of(key) {
		messages = append(messages, e.Message())
	}
	return messages
}
