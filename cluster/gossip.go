package cluster

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"meridian/internal/await"
	"meridian/internal/loglimit"
	"meridian/internal/panics"
	"meridian/internal/random"
)

// Replication limits.
const (
	deltaBytes  = 256 << 10 // limit on the records in one envelope
	directPeers = 16        // number of members that receive a new record immediately
	maxDirect   = 64        // if more new records than this are queued, they wait for periodic gossip
	forwarded   = 2         // how many times to retransmit a record received from another node
)

// gossip uses memberlist to replicate the record sets in Options.States between nodes.
type gossip struct {
	o            Options
	self         NodeID
	kinds        []Kind
	list         atomic.Pointer[memberlist.Memberlist] // nil before Start
	members      *members
	in           *receiveQueue
	out          *broadcastQueue
	streamQueues *sendQueues
	metrics      *metrics

	heartbeat chan struct{}          // see Cluster.Heartbeat
	state     atomic.Pointer[[]byte] // encoded digests, sent in memberlist's periodic state exchange (push/pull)

	changedLock  sync.Mutex
	changed      map[Kind]bool
	changedWake  chan struct{}
	changedFlush chan chan struct{} // flush requests; each channel is closed once pending Options.Changed calls have returned

	fetches     fetchQueue
	lastBacklog atomic.Pointer[time.Time] // when this node last fell behind with received messages
	lastRepair  time.Time                 // when readHello last requested missing records

	joinTried    atomic.Bool // the first round of joining is over
	turn         []NodeID    // live members, in the order in which they get the next heartbeat messages
	refusals     loglimit.Limiter
	joinFailures loglimit.Limiter
	address      func() string
	call         func(ctx context.Context, to NodeID, method string, body []byte) ([]byte, error)
}

func newGossip(o Options) *gossip {
	g := &gossip{
		o: o, self: o.Identity.ID(), kinds: slices.Sorted(maps.Keys(o.States)),
		members: newMembers(o.Identity.ID()), in: newReceiveQueue(), out: newBroadcastQueue(), heartbeat: make(chan struct{}, 1),
		changed: map[Kind]bool{}, changedWake: make(chan struct{}, 1), changedFlush: make(chan chan struct{}),
	}
	g.fetches.wake, g.fetches.from = make(chan struct{}, 1), map[Kind]NodeID{}
	g.streamQueues = newSendQueues(g.sendStream)
	g.metrics = newMetrics(g)
	g.state.Store(&[]byte{})
	return g
}

// broadcast queues a message for all members.
func (g *gossip) broadcast(k Kind, message []byte) {
	others := g.members.others()
	random.Shuffle(g.o.Random, others) // only a few streams send at a time, so no member may always be last
	p := newBroadcast(k, message, max(transmitCount(len(others)+1), 1))
	envelope := recordsEnvelope(p.item())
	switch {
	case slices.Contains(g.o.StreamOnly, k):
		envelope = streamOnlyEnvelope(p.item())
	case slices.Contains(g.o.Renewable, k):
		for _, to := range others {
			g.send(to, p.name, envelope)
		}
		return
	case g.out.put(p, true):
		return
	}
	for _, to := range others {
		g.streamQueues.put(to, p.name, envelope)
	}
}

func (g *gossip) awareness() int {
	if list := g.list.Load(); list != nil {
		return list.GetHealthScore()
	}
	return 0
}

var errGone = errors.New("not a member")

// sendStream sends an envelope over TCP.
func (g *gossip) sendStream(to NodeID, envelope []byte) error {
	n, ok := g.members.node(to)
	switch {
	case !ok:
		return errGone
	case isStreamOnly(envelope):
		return g.pushRecords(to, envelope[1:])
	}
	return g.list.Load().SendReliable(&n, envelope)
}

// sendPacket sends an envelope to a member in a single gossip packet, without guaranteeing
// delivery.
func (g *gossip) sendPacket(to NodeID, envelope []byte) {
	if n, ok := g.members.node(to); ok && g.list.Load().SendBestEffort(&n, envelope) != nil {
		g.metrics.sendErrors.Inc()
	}
}

// send sends an envelope over UDP if it fits and the member is reachable that way. Otherwise it
// uses a stream.
func (g *gossip) send(to NodeID, name string, envelope []byte) {
	if len(envelope) <= maxPacketPayload && (g.overloaded() || !g.members.needsStream(to)) {
		g.sendPacket(to, envelope)
		return
	}
	g.streamQueues.put(to, name, envelope)
}

// sendFresh sends new records immediately to up to directPeers members over UDP. Periodic gossip
// repeats them later.
func (g *gossip) sendFresh(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-g.out.wake:
		}
		fresh := g.out.takeFresh()
		if len(fresh) > maxDirect {
			continue
		}
		to := g.members.others()
		random.Shuffle(g.o.Random, to)
		for _, p := range fresh {
			envelope := recordsEnvelope(p.item())
			for _, id := range to[:min(len(to), directPeers)] {
				g.sendPacket(id, envelope)
			}
		}
	}
}

// receive processes received envelopes.
func (g *gossip) receive(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-g.in.wake:
		}
		start := time.Now()
		for _, envelope := range g.in.take() {
			g.read(envelope)
		}
		if time.Since(start) > maxBacklog {
			g.lastBacklog.Store(new(time.Now()))
		}
	}
}

// maxBacklog is how long received envelopes may wait before this node counts as overloaded.
const maxBacklog = helloEvery / 2

// overloaded reports whether this node has recently fallen behind with received messages. An
// overloaded node should avoid requesting missing records, because they are probably in its receive
// queue already.
func (g *gossip) overloaded() bool {
	last := g.lastBacklog.Load()
	return last != nil && time.Since(*last) < 2*helloEvery
}

// read processes an envelope. It recovers from panics, so that a bug in a State cannot crash the
// node.
func (g *gossip) read(envelope []byte) {
	defer func() {
		if r := recover(); r != nil {
			g.refuse("panic", panics.Error("gossip handler panicked", r))
		}
	}()
	if len(envelope) == 0 {
		return
	}
	body, ok := envelope[1:], true
	switch envelope[0] {
	case envelopeRecords:
		ok = g.readRecords("", body, g.o.StreamOnly)
	case envelopeHello:
		var h hello
		if h, ok = parseHello(body); ok {
			g.readHello(h)
		}
	case envelopeDigests:
		var d digests
		if d, ok = parseDigests(body); ok {
			g.readDigests(d)
		}
	}
	if !ok {
		g.refuse("malformed", ErrMalformed)
	}
}

// readRecords merges received records, rejecting the kinds listed in except. from is the
// authenticated sender, or empty for gossip.
func (g *gossip) readRecords(from NodeID, b []byte, except []Kind) bool {
	items, ok := cutItems(b)
	var merged []item
	for _, i := range items {
		state := g.o.States[i.kind]
		if state == nil {
			continue
		}
		if slices.Contains(except, i.kind) {
			g.refuse("unproved", errStreamOnly)
			continue
		}
		merge := state.Merge
		if from != "" {
			merge = state.MergeVouched
		}
		changed, err := merge(i.body)
		switch {
		case err != nil:
			g.refuse(reasonOf(err), err)
		case changed:
			merged = append(merged, i)
		}
	}
	g.readRenewals(from, items, except)
	for _, i := range merged {
		g.metrics.merged.WithLabelValues(string(i.kind)).Inc()
		g.notify(i.kind)
		if from == "" {
			g.forward(i)
		}
	}
	return ok
}

func reasonOf(err error) string {
	switch {
	case errors.Is(err, ErrBadSignature):
		return "bad_signature"
	case errors.Is(err, ErrUntrusted):
		return "untrusted"
	case errors.Is(err, ErrMalformed):
		return "malformed"
	}
	return "other"
}

// refuse counts a rejected update, and logs it at most once a second.
func (g *gossip) refuse(reason string, err error) {
	g.metrics.refusedRecords.WithLabelValues(reason).Inc()
	if skipped, ok := g.refusals.Allow(1, time.Second); ok {
		g.o.Logger.Warn("gossip update rejected", "reason", reason, "error", err, "lines_skipped", skipped)
	}
}

// forward passes a newly received record on to other members. It skips StreamOnly and Renewable
// records, because their author sends them directly to every member.
func (g *gossip) forward(i item) {
	if slices.Contains(g.o.StreamOnly, i.kind) || slices.Contains(g.o.Renewable, i.kind) {
		return
	}
	g.out.put(newBroadcast(i.kind, i.body, forwarded), false)
}

// notify schedules a call of Options.Changed for records of kind k.
func (g *gossip) notify(k Kind) {
	g.changedLock.Lock()
	g.changed[k] = true
	g.changedLock.Unlock()
	await.Signal(g.changedWake)
}

// runChanged delivers change notifications to Options.Changed until stop is closed.
func (g *gossip) runChanged(stop <-chan struct{}) {
	for {
		var flushed chan struct{}
		select {
		case <-stop:
			return
		case <-g.changedWake:
		case flushed = <-g.changedFlush:
		}
		g.changedLock.Lock()
		news := slices.Sorted(maps.Keys(g.changed))
		clear(g.changed)
		g.changedLock.Unlock()
		for _, k := range news {
			g.o.Changed(k)
		}
		if flushed != nil {
			close(flushed)
		}
	}
}

func (g *gossip) digests(kinds []Kind, answer bool) []byte {
	d := digests{from: g.self, wantReply: answer}
	for _, k := range kinds {
		d.all = append(d.all, item{k, g.o.States[k].Digest()})
	}
	return d.envelope()
}

// readDigests handles a peer's digests by sending it the records that it may be missing. If
// d.wantReply is set, it also sends this node's digests.
func (g *gossip) readDigests(d digests) {
	var differ []Kind
	var theirs []item
	for _, i := range d.all {
		if state := g.o.States[i.kind]; state != nil && !bytes.Equal(state.Digest(), i.body) {
			differ, theirs = append(differ, i.kind), append(theirs, i)
		}
	}
	send, streamOnly := g.missing(theirs, deltaBytes)
	if len(send) > 0 {
		g.send(d.from, "repair/"+string(send[0].kind), recordsEnvelope(send...)) // one queue entry per kind, so replies do not replace each other
	}
	if len(streamOnly) > 0 {
		g.streamQueues.put(d.from, "proved repair", streamOnlyEnvelope(streamOnly...))
	}
	if d.wantReply && len(differ) > 0 {
		g.send(d.from, "answer", g.digests(differ, false))
	}
}

// missing returns about limit bytes of records that a peer may lack, given the peer's digests. It
// includes their renewals (see Ledger.Renew). streamOnly holds the records that require an
// authenticated connection, and send holds the rest.
func (g *gossip) missing(theirs []item, limit int) (send, streamOnly []item) {
	left := limit
	for _, i := range theirs {
		if left <= 0 {
			break
		}
		var items []item
		for _, m := range g.o.States[i.kind].Delta(i.body, left) {
			left -= len(m)
			items = append(items, item{i.kind, m})
		}
		if len(items) > 0 {
			items = append(items, g.renewals(i.kind, maxAge)...)
		}
		if slices.Contains(g.o.StreamOnly, i.kind) {
			streamOnly = append(streamOnly, items...)
		} else {
			send = append(send, items...)
		}
	}
	return send, streamOnly
}
