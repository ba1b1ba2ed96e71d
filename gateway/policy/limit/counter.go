package limit

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// counter counts the calls of one key. It is guarded by the lock of its shard.
type counter struct {
	id    counterID
	hash  uint64 // 0 until hashed computes it
	log   callLog
	calls int // highest limit that the key was checked against in the latest interval with calls
	claim claim

	protected bool // see Limiter.Protect
}

// request asks to count n calls against a limit of calls per period.
type request struct {
	calls, n int
	force    bool // count the calls even if they exceed the limit
}

// hashed returns the ID by which nodes refer to this counter. It is the same on every
// node, and based on SHA-256 so that clients cannot craft colliding keys. It is
// computed only if there are peers.
func (k *counter) hashed() uint64 {
	if k.hash == 0 {
		b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+maxKey), uint64(k.id.period))
		sum := sha256.Sum256(append(b, k.id.key...))
		k.hash = binary.BigEndian.Uint64(sum[:])
	}
	return k.hash
}

// take counts the calls of a request if they are allowed or forced, and returns the
// result.
func (k *counter) take(req request, peers peerTotals, at time.Duration) Result {
	k.log.slide(at, k.id.period)
	k.calls = max(k.calls, req.calls)
	k.claim.recordDemand(k, peers, req, at)
	fits := k.log.used+req.n <= k.allowance(req.calls, peers)
	if fits || req.force {
		k.log.add(at, k.id.period, req.n, req.calls)
		k.claim.peak = max(k.claim.peak, k.log.used)
	}
	if fits && !req.force {
		return Result{Allowed: true, Remaining: max(req.calls-k.log.used-peers.used, 0)}
	}
	if req.force {
		req.n = 1
	}
	return k.check(req, peers, at)
}

// check returns whether the calls of a request are allowed, without counting them.
func (k *counter) check(req request, peers peerTotals, at time.Duration) Result {
	if k.log.used+req.n <= k.allowance(req.calls, peers) {
		return Result{Allowed: true, Remaining: max(req.calls-k.log.used-peers.used, 0)}
	}
	excess := k.log.used + peers.used + req.n - req.calls
	switch {
	case excess <= 0: // the location is below its limit, but this node has not claimed enough yet
		return Result{RetryAfter: Interval}
	case req.n > req.calls:
		return Result{RetryAfter: k.id.period}
	}
	return Result{RetryAfter: k.log.timeUntilFree(excess, at, k.id.period)}
}

// allowance returns how many calls this node may have in the window.
func (k *counter) allowance(calls int, peers peerTotals) int {
	switch {
	case peers.alone():
		return calls
	case !k.claim.held:
		return k.log.used + newcomerShare(calls-k.log.used-peers.claims, peers)
	case calls < k.calls:
		return min(k.claim.size, calls-peers.used)
	}
	return k.claim.size
}

// idle reports whether the counter can be deleted without losing anything.
func (k *counter) idle() bool {
	return k.log.used == 0 && !k.claim.held
}

// fullness returns the fraction of the limit that is used. At 1 or above, the limit is
// reached.
func (k *counter) fullness() float64 {
	return float64(k.log.used) / float64(max(k.calls, 1))
}

// resolution is the number of time slices per window. For limits up to this number, the
// time of every call is stored exactly. For higher limits, calls within 1/256 of the
// period are merged, and leave the window together with the last of them.
const resolution = 256

// callLog holds the calls in a sliding window, oldest first.
type callLog struct {
	entries []logEntry // entries before head have expired
	head    int
	used    int // number of calls in the window
}

type logEntry struct {
	at time.Duration
	n  int
}

// slide removes the calls that are outside the window ending at the time at.
func (l *callLog) slide(at, period time.Duration) {
	for l.head < len(l.entries) && at-l.entries[l.head].at >= period {
		l.used -= l.entries[l.head].n
		l.head++
	}
	if l.head == len(l.entries) {
		l.entries, l.head = l.entries[:0], 0
	}
}

// add appends n calls. Calls that are older than the newest entry are merged into it.
func (l *callLog) add(at, period time.Duration, n, calls int) {
	l.used += n
	if last := len(l.entries) - 1; last >= l.head {
		newest := &l.entries[last]
		at = max(at, newest.at)
		together := calls > resolution && at/(period/resolution+1) == newest.at/(period/resolution+1)
		if together || at == newest.at || len(l.entries)-l.head > resolution {
			newest.at = at
			newest.n += n
			return
		}
	}
	l.compact()
	l.entries = append(l.entries, logEntry{at, n})
}

// compact moves the entries to the front once half of the slice has expired.
func (l *callLog) compact() {
	if l.head > len(l.entries)/2 {
		l.entries = l.entries[:copy(l.entries, l.entries[l.head:])]
		l.head = 0
	}
}

// timeUntilFree returns how long it takes until n calls have left the window, or the
// whole period if it has fewer calls.
func (l *callLog) timeUntilFree(n int, at, period time.Duration) time.Duration {
	for _, m := range l.entries[l.head:] {
		if n -= m.n; n <= 0 {
			return max(m.at+period-at, 1)
		}
	}
	return period
}

// settleTime is how long a node keeps its initial claim unchanged. By then every peer
// has received the claim, and this node has received the claims of all peers that
// started earlier.
const settleTime = 5 * Interval / 2

// claim is the part of a key's limit that this node has reserved until the next
// exchange, as the number of calls that it may have in the window.
//
// Peers count the whole claim as used, so the claims of all nodes stay within the limit
// regardless of the order in which messages arrive. Each node takes only a share of the
// unreserved calls, and the shares of all nodes that could do so concurrently add up to
// at most one.
type claim struct {
	held      bool
	size      int
	start     time.Duration // when the claim was first taken
	requested int           // calls requested since the last exchange
	maxLimit  int           // highest limit among those calls
	peak      int           // most calls in the window since the last exchange
	demand    int           // moving average of the calls requested per exchange, in sixteenths of a call
	quiet     int           // consecutive exchanges without a call
}

// quietAfter is the number of consecutive exchanges without a call after which a claim
// is released.
const quietAfter = 5

// recordDemand records a request. If there are peers and this node holds no claim yet,
// it takes a newcomer's share.
func (c *claim) recordDemand(k *counter, peers peerTotals, req request, at time.Duration) {
	c.requested, c.maxLimit = min(c.requested+req.n, maxCalls), max(c.maxLimit, req.calls)
	switch {
	case peers.alone():
		c.held = false
	case !c.held:
		*c = claim{
			held: true, start: at, requested: c.requested, maxLimit: c.maxLimit, demand: c.demand, peak: k.log.used,
			size: k.log.used + newcomerShare(k.calls-k.log.used-peers.claims, peers),
		}
	}
}

// newcomerShare returns how many of the unreserved calls a node without a claim may
// take. All newcomers get equal shares, reduced to a quarter if another node is known
// to use the key.
func newcomerShare(room int, peers peerTotals) int {
	parts := peers.nodes
	if peers.active > 0 {
		parts *= 4
	}
	if room <= 0 {
		return 0
	}
	return (room + parts - 1) / parts
}

// update recalculates the claim just before it is sent to peers.
func (c *claim) update(k *counter, peers peerTotals, at time.Duration, random func() float64) {
	c.quiet++
	if c.requested > 0 {
		c.quiet, k.calls = 0, c.maxLimit
	}
	c.demand = (c.demand + 16*min(c.requested, maxCalls/64)) / 2
	c.requested, c.maxLimit = 0, 0
	if peers.alone() || c.quiet >= quietAfter {
		c.held = false
	}
	if c.held && at-c.start >= settleTime {
		// Start from the peak, because calls that have just left the window are likely to
		// recur.
		c.size = c.peak + c.shareOf(k.calls-c.peak-peers.claims, peers, random)
		c.yield(k.calls, peers)
	}
	c.peak = k.log.used
}

// shareOf returns how many of the room unreserved calls this node takes: an equal share
// among the nodes with demand, after a reserve for newcomers. If room is negative, the
// nodes have reserved too much in total, and the result is this node's share of the
// excess. Fractions are rounded at random, so that the last calls of a small limit are
// handed out too.
func (c *claim) shareOf(room int, peers peerTotals, random func() float64) int {
	active := peers.active + 1
	if room < 0 {
		return -((-room + active - 1) / active)
	}
	newcomers := float64(peers.nodes-active) / float64(4*peers.nodes)
	return int(float64(room)*(1-newcomers)/float64(active) + random())
}

// yield gives up an eighth of the calls that this node has claimed beyond its share of
// the total demand, if a peer has used up its claim.
func (c *claim) yield(calls int, peers peerTotals) {
	if !peers.starved {
		return
	}
	own := float64(c.reportedDemand())
	fair := int(float64(calls) * own / (own + float64(peers.demand)))
	if c.size > fair {
		c.size -= (c.size - fair + 7) / 8
	}
}

// reportedDemand returns the demand to send to peers, or 0 if there is none.
func (c *claim) reportedDemand() int {
	if c.quiet >= quietAfter {
		return 0
	}
	return max(c.demand, 1)
}
