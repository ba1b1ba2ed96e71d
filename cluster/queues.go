package cluster

import (
	"math"
	"slices"
	"sync"
	"time"

	"meridian/internal/await"
)

// Limits of send queues.
const (
	sendQueueBytes = 1 << 20 // for one member
	maxSendQueues  = 256     // members with a queue
	maxSending     = 8       // concurrent streams
)

// sendQueues sends messages over TCP, with one queue per member. A new message replaces a queued
// one with the same name. A full queue drops its oldest message. Failed sends are not retried,
// because periodic synchronization recovers lost records.
type sendQueues struct {
	send func(to NodeID, envelope []byte) error

	mu      sync.Mutex
	queues  map[NodeID]*sendQueue
	closed  bool
	dropped int

	sending chan struct{} // semaphore for streams
	wg      sync.WaitGroup
}

// sendQueue holds the envelopes for one member, oldest first.
type sendQueue struct {
	envelopes []namedEnvelope
	bytes     int
}

type namedEnvelope struct {
	name     string
	envelope []byte
}

func newSendQueues(send func(NodeID, []byte) error) *sendQueues {
	return &sendQueues{send: send, queues: map[NodeID]*sendQueue{}, sending: make(chan struct{}, maxSending)}
}

// put queues an envelope for a member. It does not block.
func (c *sendQueues) put(to NodeID, name string, envelope []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.queues[to]
	if c.closed || b == nil && len(c.queues) >= maxSendQueues {
		c.dropped++
		return
	}
	idle := b == nil
	if idle {
		b = &sendQueue{}
		c.queues[to] = b
	}
	c.dropped += b.put(namedEnvelope{name, envelope})
	if idle {
		c.wg.Go(func() { c.drain(to) })
	}
}

// put adds an envelope, or replaces a queued one with the same name. It returns the number of old
// envelopes that were dropped to stay within sendQueueBytes.
func (b *sendQueue) put(n namedEnvelope) (dropped int) {
	for i, old := range b.envelopes {
		if n.name != "" && old.name == n.name {
			b.bytes += len(n.envelope) - len(old.envelope)
			b.envelopes[i] = n
			return 0
		}
	}
	b.envelopes = append(b.envelopes, n)
	b.bytes += len(n.envelope)
	for b.bytes > sendQueueBytes && len(b.envelopes) > 1 {
		b.bytes -= len(b.envelopes[0].envelope)
		b.envelopes = b.envelopes[1:]
		dropped++
	}
	return dropped
}

// drain sends a member's queue until it is empty.
func (c *sendQueues) drain(to NodeID) {
	for {
		envelope, ok := c.next(to)
		if !ok {
			return
		}
		c.sending <- struct{}{}
		err := c.send(to, envelope)
		<-c.sending
		if err != nil {
			c.clear(to, isStreamOnly(envelope))
		}
	}
}

// next takes the oldest envelope, and removes the queue when there is none.
func (c *sendQueues) next(to NodeID) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.queues[to]
	if len(b.envelopes) == 0 || c.closed {
		delete(c.queues, to)
		return nil, false
	}
	first := b.envelopes[0]
	b.envelopes = b.envelopes[1:]
	b.bytes -= len(first.envelope)
	return first.envelope, true
}

func isStreamOnly(envelope []byte) bool { return envelope[0] == envelopeStreamOnly }

// clear drops a member's queued messages after a failed send. If streamOnly is true, it drops the
// messages for peer streams, and otherwise the gossip messages. The other transport may still work,
// so its messages are kept.
func (c *sendQueues) clear(to NodeID, streamOnly bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.queues[to]
	b.envelopes = slices.DeleteFunc(b.envelopes, func(n namedEnvelope) bool {
		if isStreamOnly(n.envelope) != streamOnly {
			return false
		}
		c.dropped++
		b.bytes -= len(n.envelope)
		return true
	})
}

// depth returns the bytes in the fullest queue, and how many envelopes were
// dropped.
func (c *sendQueues) depth() (fullest, dropped int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.queues {
		fullest = max(fullest, b.bytes)
	}
	return fullest, c.dropped
}

// close stops sending queued envelopes. Use wg to wait for sends in progress.
func (c *sendQueues) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
}

// Limits of a broadcast queue.
const (
	maxBroadcasts    = 1024
	maxPacketPayload = 1300 // largest message that fits in a packet, in bytes
	retransmits      = 4    // base number of times a record is gossiped; see transmitCount
	itemOverhead     = 1 + 1 + maxKind + 5
)

// broadcastQueue holds records that are being gossiped. Each is sent several times, so that it very
// likely reaches all members. A newer record with the same author and key replaces the older one.
// When the queue is full, the oldest record is dropped.
type broadcastQueue struct {
	mu      sync.Mutex
	waiting []*broadcast // oldest first
	fresh   []*broadcast // new broadcasts waiting for sendFresh
	dropped int
	wake    chan struct{}
}

// broadcast is an entry in a broadcastQueue.
type broadcast struct {
	kind      Kind
	name      string // if set, replaces queued broadcasts with the same name
	raw       []byte
	age       time.Duration // the record's age when it was queued
	at        time.Time
	estimated bool // see Record.Estimated
	left      int  // remaining transmissions
}

func newBroadcastQueue() *broadcastQueue { return &broadcastQueue{wake: make(chan struct{}, 1)} }

// newBroadcast prepares a message to be sent the given number of times.
func newBroadcast(k Kind, message []byte, times int) *broadcast {
	p := &broadcast{kind: k, raw: slices.Clone(message), at: time.Now(), left: times, age: -1}
	age, raw, err := cutMessage(p.raw)
	if err != nil {
		return p
	}
	p.age, p.estimated, p.raw = age, isEstimated(message), raw
	if r, err := parseRecord(raw); err == nil {
		p.name = string(r.Kind) + "\x00" + r.Key + "\x00" + string(r.Author)
	}
	return p
}

// item returns the record with its current age.
func (p *broadcast) item() item {
	if p.age < 0 {
		return item{p.kind, p.raw}
	}
	return item{p.kind, newMessage(p.age+time.Since(p.at), p.estimated, p.raw)}
}

// size returns an upper bound on the size of the broadcast's envelope.
func (p *broadcast) size() int { return len(p.raw) + itemOverhead + 10 }

// transmitCount returns how often a record is gossiped in a cluster of the given size.
func transmitCount(members int) int {
	return retransmits * int(math.Ceil(math.Log10(float64(members+1))))
}

// put queues a broadcast. If fresh is true, sendFresh also sends it immediately. It returns false for one that
// does not fit in a packet, which still replaces the older record.
func (o *broadcastQueue) put(p *broadcast, fresh bool) (queued bool) {
	o.mu.Lock()
	if p.name != "" {
		same := func(q *broadcast) bool { return q.name == p.name }
		o.waiting, o.fresh = slices.DeleteFunc(o.waiting, same), slices.DeleteFunc(o.fresh, same)
	}
	if p.size() > maxPacketPayload {
		o.mu.Unlock()
		return false
	}
	o.waiting = append(o.waiting, p)
	if len(o.waiting) > maxBroadcasts {
		o.waiting = slices.Delete(o.waiting, 0, 1)
		o.dropped++
	}
	if fresh {
		o.fresh = append(o.fresh, p)
		o.fresh = o.fresh[max(0, len(o.fresh)-maxBroadcasts):]
	}
	o.mu.Unlock()
	if fresh {
		await.Signal(o.wake)
	}
	return true
}

// takeFresh returns the broadcasts that were not sent to any member yet.
func (o *broadcastQueue) takeFresh() []*broadcast {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := o.fresh
	o.fresh = nil
	return all
}

// next returns the envelopes for one packet, preferring those with the most transmissions left.
func (o *broadcastQueue) next(overhead, limit int) (envelopes [][]byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) == 0 {
		return nil
	}
	order := slices.Clone(o.waiting)
	slices.SortStableFunc(order, func(a, b *broadcast) int { return b.left - a.left })
	for _, p := range order {
		if p.size()+overhead > limit {
			continue
		}
		envelope := recordsEnvelope(p.item())
		limit -= len(envelope) + overhead
		p.left--
		envelopes = append(envelopes, envelope)
	}
	o.waiting = slices.DeleteFunc(o.waiting, func(p *broadcast) bool { return p.left <= 0 })
	return envelopes
}

func (o *broadcastQueue) depth() (records, dropped int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.waiting), o.dropped
}

// Limits of a receive queue.
const (
	maxReceived      = 4096
	maxReceivedBytes = 16 << 20
)

// receiveQueue buffers received messages. When full, it drops the oldest. Periodic synchronization
// recovers any records lost that way.
type receiveQueue struct {
	mu        sync.Mutex
	envelopes [][]byte
	bytes     int
	dropped   int
	wake      chan struct{}
}

func newReceiveQueue() *receiveQueue { return &receiveQueue{wake: make(chan struct{}, 1)} }

// put queues a received message. The caller must not modify envelope afterwards.
func (i *receiveQueue) put(envelope []byte) {
	i.mu.Lock()
	i.envelopes = append(i.envelopes, envelope)
	i.bytes += len(envelope)
	for len(i.envelopes) > maxReceived || i.bytes > maxReceivedBytes {
		i.bytes -= len(i.envelopes[0])
		i.envelopes = i.envelopes[1:]
		i.dropped++
	}
	i.mu.Unlock()
	await.Signal(i.wake)
}

// take returns all envelopes.
func (i *receiveQueue) take() [][]byte {
	i.mu.Lock()
	defer i.mu.Unlock()
	all := i.envelopes
	i.envelopes, i.bytes = nil, 0
	return all
}

func (i *receiveQueue) depth() (envelopes, dropped int) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return len(i.envelopes), i.dropped
}
