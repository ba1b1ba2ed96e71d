package cluster

import (
	"bytes"
	"slices"
	"time"

	"meridian/internal/backoff"
)

// A hello is a heartbeat message that each node sends to a few members about once a second. It
// carries record renewals and a checksum for each kind of record. If a checksum differs, the two
// nodes exchange digests, and then the missing records.
const (
	helloEvery = time.Second
	helloSlack = helloEvery / 5 // how much earlier or later than helloEvery a heartbeat message may be sent
	// helloDelay is the wait between a call of Cluster.Heartbeat and sending heartbeat messages. It
	// gives the node time to finish renewing its records.
	helloDelay = 30 * time.Millisecond
	// helloPeers is the number of members that get a heartbeat message each second in a large cluster.
	// A higher number spreads updates faster, but causes more traffic.
	helloPeers = 6
	// largeCluster is the number of members above which a cluster counts as large.
	largeCluster = 2 * helloPeers
	// helloHeader is the size of a hello without items.
	helloHeader = 1 + nodeIDBytes + 3
)

// runHello sends periodic heartbeat messages until stop is closed.
func (g *gossip) runHello(stop <-chan struct{}) {
	for {
		g.sendHellos()
		g.members.sweep()
		if !g.awaitRound(stop) {
			return
		}
	}
}

// awaitRound waits until the next heartbeat messages are due. It returns false if stop is closed.
func (g *gossip) awaitRound(stop <-chan struct{}) bool {
	earliest := time.Now().Add(helloEvery - helloSlack)
	select {
	case <-stop:
		return false
	case <-g.heartbeat:
		return backoff.Sleep(stop, max(helloDelay, time.Until(earliest)))
	case <-time.After(helloEvery + g.o.Random.Duration(helloSlack)):
		return true
	}
}

// sendHellos sends a heartbeat message to the next few members over UDP. Members that UDP may not
// reach also get it over TCP.
func (g *gossip) sendHellos() {
	items := g.refresh()
	var streamOnly []item
	for _, k := range g.o.Renewable {
		if renewals := g.renewals(k, forwardRenewalsFor); slices.Contains(g.o.StreamOnly, k) {
			streamOnly = append(streamOnly, renewals...)
		} else {
			items = append(items, renewals...)
		}
	}
	packets := splitItems(items, maxPacketPayload-helloHeader)
	for _, to := range g.nextPeers() {
		lastSeen := g.members.lastPacket(to)
		for _, part := range packets {
			g.sendPacket(to, hello{from: g.self, packet: true, lastSeen: lastSeen, items: part}.envelope())
		}
		if g.members.needsStream(to) {
			g.streamQueues.put(to, "hello", hello{from: g.self, lastSeen: lastSeen, items: items}.envelope())
		}
		if len(streamOnly) > 0 {
			g.streamQueues.put(to, "renewals", streamOnlyEnvelope(streamOnly...))
		}
	}
}

// splitItems splits items into one or more groups of at most limit encoded bytes. Each
// item must be smaller than the limit.
func splitItems(items []item, limit int) (groups [][]item) {
	start, used := 0, 0
	for i, it := range items {
		size := len(appendItem(nil, it))
		if used+size > limit {
			groups, start, used = append(groups, items[start:i]), i, 0
		}
		used += size
	}
	return append(groups, items[start:])
}

// refresh drops expired records and updates the digests that memberlist sends to peers. It returns
// a checksum of each digest.
func (g *gossip) refresh() (sums []item) {
	d := digests{from: g.self, wantReply: true}
	for _, k := range g.kinds {
		if g.o.States[k].Expire() {
			g.notify(k)
		}
		digest := g.o.States[k].Digest()
		sums = append(sums, item{k, digestChecksum(digest)})
		d.all = append(d.all, item{k, digest})
	}
	g.state.Store(new(d.envelope()))
	return sums
}

// nextPeers returns the members that get the next heartbeat message. In a large cluster, it cycles
// through all live members in a fixed random order.
func (g *gossip) nextPeers() []NodeID {
	others := g.members.others()
	g.turn = slices.DeleteFunc(g.turn, func(id NodeID) bool { return !slices.Contains(others, id) })
	for _, id := range others {
		if len(g.turn) < len(others) && !slices.Contains(g.turn, id) {
			g.turn = slices.Insert(g.turn, g.o.Random.IntN(len(g.turn)+1), id)
		}
	}
	if len(g.turn) < largeCluster { // forwarded renewals can be late enough to look like silence
		return g.turn
	}
	next := g.turn[:helloPeers]
	g.turn = slices.Concat(g.turn[len(next):], next)
	return next
}

// helloCycle returns how long it takes to send a hello to every member of a cluster of the given
// size.
func helloCycle(members int) time.Duration {
	return time.Duration((members+helloPeers-1)/helloPeers) * helloEvery
}

// readHello handles a peer's heartbeat message and applies the record renewals in it. If the peer's
// checksums differ from this node's, it requests the missing records. repairPause limits the rate
// of those requests.
func (g *gossip) readHello(h hello) {
	g.members.helloFrom(h.from, h.packet, h.lastSeen)
	g.readRenewals(h.from, h.items, g.o.StreamOnly)
	if time.Since(g.lastRepair) < g.repairPause() {
		return
	}
	var differ []Kind
	for _, i := range h.items {
		switch state := g.o.States[i.kind]; {
		case state == nil || bytes.Equal(digestChecksum(state.Digest()), i.body):
		case slices.Contains(g.o.Fetched, i.kind):
			g.fetches.put(i.kind, h.from)
		default:
			differ = append(differ, i.kind)
		}
	}
	if len(differ) > 0 {
		g.lastRepair = time.Now()
		g.send(h.from, "digests", g.digests(differ, true))
	}
}

// repairPause returns the minimum time between two requests for missing records. The pause is
// longer in a large or overloaded cluster, where most missing records are merely in transit.
func (g *gossip) repairPause() time.Duration {
	switch {
	case g.overloaded():
		return 5 * helloEvery
	case g.members.count() > largeCluster:
		return helloEvery
	}
	return 0
}
