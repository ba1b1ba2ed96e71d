package cluster

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"meridian/internal/loglimit"
	"meridian/internal/panics"
)

// Pace of replication.
const (
	deltaBytes  = 256 << 10 // of records in one envelope
	directPeers = 16        // members to which a new record is sent at once
	maxDirect   = 64        // records; more wait for gossip
	forwarded   = 2         // times that another node's record is forwarded
)

// gossip replicates the states of a cluster over memberlist.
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
	state     atomic.Pointer[[]byte] // the envelope for exchanges of states

	changedLock  sync.Mutex
	changed      map[Kind]bool
	changedWake  chan struct{}
	changedFlush chan chan struct{} // each is closed when Changed has returned for all earlier changes

	fetches     fetchQueue
	lastBacklog atomic.Pointer[time.Time] // see overloaded
	lastRepair  time.Time                 // used only by readHello

	joinTried    atomic.Bool // the first round of joining is over
	turn         []NodeID    // the live members, in the order of their next hellos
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
	p := newBroadcast(k, message, max(times(len(others)+1), 1))
	envelope := recordsEnvelope(p.item())
	switch {
	case slices.Contains(g.o.Proved, k):
		envelope = provedEnvelope(p.item())
	case slices.Contains(g.o.Renewable, k):
		for _, to := range others {
			g.send(to, p.name, envelope)
		}
		return
	case p.size() <= maxPacketed:
		g.out.put(p, true)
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

// sendStream sends an envelope by a stream.
func (g *gossip) sendStream(to NodeID, envelope []byte) error {
	n, ok := g.members.node(to)
	switch {
	case !ok:
		return errGone
	case isProved(envelope):
		return g.prove(to, envelope[1:])
	}
	return g.list.Load().SendReliable(&n, envelope)
}

// sendPacket sends an envelope as a packet.
func (g *gossip) sendPacket(to NodeID, envelope []byte) {
	if n, ok := g.members.node(to); ok {
		g.metrics.failedSend(g.list.Load().SendBestEffort(&n, envelope))
	}
}

// send sends an envelope as a packet if it fits and packets arrive, else by a
// stream.
func (g *gossip) send(to NodeID, name string, envelope []byte) {
	if len(envelope) <= maxPacketed && (g.overloaded() || !g.members.needsStream(to)) {
		g.sendPacket(to, envelope)
		return
	}
	g.streamQueues.put(to, name, envelope)
}

// sendFresh sends new records to some members at once, as packets; gossip sends
// them again.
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
		rand.Shuffle(len(to), func(i, j int) { to[i], to[j] = to[j], to[i] })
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

// overloaded reports whether this node has recently fallen behind with received envelopes.
// Missing records and hellos are then probably in its own queue, and requesting them again
// would only lengthen that.
func (g *gossip) overloaded() bool {
	last := g.lastBacklog.Load()
	return last != nil && time.Since(*last) < 2*helloEvery
}

// read acts on an envelope. A bug in a State ends its processing, not the process.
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
		ok = g.readRecords("", body, g.o.Proved)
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

// readRecords merges received records, except those of some kinds. from is the sender, or
// empty if it is unknown.
func (g *gossip) readRecords(from NodeID, b []byte, but []Kind) bool {
	items, ok := cutItems(b)
	var merged []item
	for _, i := range items {
		state := g.o.States[i.kind]
		if state == nil {
			continue
		}
		if slices.Contains(but, i.kind) {
			g.refuse("unproved", errUnproved)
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
	g.readRenewals(from, items, but)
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

// refuse counts what was refused and logs it, once a second at most.
func (g *gossip) refuse(reason string, err error) {
	g.metrics.refusedRecords.WithLabelValues(reason).Inc()
	if skipped, ok := g.refusals.Allow(1, time.Second); ok {
		g.o.Logger.Warn("gossip update rejected", "reason", reason, "error", err, "lines_skipped", skipped)
	}
}

// forward sends new records of other nodes on. Records of proved and renewable kinds are
// not forwarded, because their author sends them to every member.
func (g *gossip) forward(i item) {
	if slices.Contains(g.o.Proved, i.kind) || slices.Contains(g.o.Renewable, i.kind) {
		return
	}
	if p := newBroadcast(i.kind, i.body, forwarded); p.size() <= maxPacketed {
		g.out.put(p, false)
	}
}

// notify schedules a call of Changed.
func (g *gossip) notify(k Kind) {
	g.changedLock.Lock()
	g.changed[k] = true
	g.changedLock.Unlock()
	nudge(g.changedWake)
}

// runChanged calls Changed.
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
	d := digests{from: g.self, answer: answer}
	for _, k := range kinds {
		d.all = append(d.all, item{k, g.o.States[k].Digest()})
	}
	return d.envelope()
}

// readDigests sends the records that the other node may lack, and this node's
// digests if it requested them.
func (g *gossip) readDigests(d digests) {
	var differ []Kind
	var theirs []item
	for _, i := range d.all {
		if state := g.o.States[i.kind]; state != nil && !bytes.Equal(state.Digest(), i.body) {
			differ, theirs = append(differ, i.kind), append(theirs, i)
		}
	}
	send, proved := g.missing(theirs, deltaBytes)
	if len(send) > 0 {
		g.send(d.from, "repair/"+string(send[0].kind), recordsEnvelope(send...)) // runFetches requests each kind separately
	}
	if len(proved) > 0 {
		g.streamQueues.put(d.from, "proved repair", provedEnvelope(proved...))
	}
	if d.answer && len(differ) > 0 {
		g.send(d.from, "answer", g.digests(differ, false))
	}
}

// missing returns records that a node with other digests may lack, about limit
// bytes at most, with their renewals: those that any node may send, and those of proved
// kinds.
func (g *gossip) missing(theirs []item, limit int) (send, proved []item) {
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
		if slices.Contains(g.o.Proved, i.kind) {
			proved = append(proved, items...)
		} else {
			send = append(send, items...)
		}
	}
	return send, proved
}

// rest waits and reports whether to go on.
func rest(stop <-chan struct{}, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-stop:
		return false
	}
}
