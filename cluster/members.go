package cluster

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// Member is a node in gossip's list of members.
type Member struct {
	ID           NodeID
	Name         string // empty if the node is not registered
	Address      string // gossip address, host:port
	LoadBalancer string // see Options.LoadBalancer
	State        MemberState
	Since        time.Time     // when this node saw the member enter State
	UDP          string        // UDP connectivity with this node: ok, unreachable, one_way or unknown
	RTT          time.Duration // round-trip time of the last successful probe, or 0
}

// MemberState is a node's state according to gossip. It is empty for a node that gossip
// has never seen.
type MemberState string

// States of a member.
const (
	Alive   MemberState = "alive"
	Suspect MemberState = "suspect"
	Dead    MemberState = "dead"
	Left    MemberState = "left"
)

// Live reports whether s is Alive or Suspect. A suspect member is usually just busy.
func (s MemberState) Live() bool { return s == Alive || s == Suspect }

// Values of Member.UDP.
const (
	udpOK          = "ok"
	udpUnreachable = "unreachable" // packets are lost in both directions
	udpOneWay      = "one_way"     // packets arrive in one direction only
	udpUnknown     = "unknown"     // too early to tell
)

const (
	udpFresh   = 15 * time.Second // UDP is assumed to work for at least this long after a packet arrives
	keepMember = 24 * time.Hour   // how long dead members are kept
)

// members is this node's list of cluster members. It is updated by memberlist's callbacks, which
// must not block.
type members struct {
	self     NodeID
	revision atomic.Uint64 // see Cluster.Revision
	decoder  decoder
	departed func(NodeID) // called when a member leaves or fails; must not block

	mu         sync.Mutex
	all        map[NodeID]*member
	live       int // members that are alive or suspected
	suspicions int // number of times that a member has become suspect
	failures   int // number of times that a live member has been marked Dead
}

type member struct {
	node     memberlist.Node // copied, because memberlist modifies the original
	address  string          // node.Address()
	balancer string
	state    MemberState
	since    time.Time
	rtt      time.Duration
	leaving  bool // the member has announced that it is leaving

	suspectIncarnation, aliveIncarnation uint32 // highest SWIM incarnation numbers seen in suspect and alive messages

	packetFrom, packetTo time.Time // when a packet was last delivered from and to the member
}

func newMembers(self NodeID) *members {
	return &members{self: self, decoder: newDecoder(), departed: func(NodeID) {}, all: map[NodeID]*member{}}
}

// NotifyAlive implements memberlist.AliveDelegate. It decides which nodes may be
// members.
func (m *members) NotifyAlive(n *memberlist.Node) error {
	if _, err := ParseNodeID(n.Name); err != nil {
		return err
	}
	ip, ok := netip.AddrFromSlice(n.Addr)
	if !ok || ip.IsUnspecified() || n.Port == 0 || !validBalancer(string(n.Meta)) {
		return refusedMalformed
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.all[NodeID(n.Name)] == nil && len(m.all) >= maxNodes && !m.dropOldest() {
		return refusedFlood
	}
	return nil
}

// dropOldest removes the member that failed or left the longest time ago. It returns false if all
// members are live. m.mu must be held.
func (m *members) dropOldest() bool {
	var oldest NodeID
	for id, e := range m.all {
		if !e.state.Live() && (oldest == "" || e.since.Before(m.all[oldest].since)) {
			oldest = id
		}
	}
	delete(m.all, oldest)
	return oldest != ""
}

// NotifyJoin implements memberlist.EventDelegate.
func (m *members) NotifyJoin(n *memberlist.Node) { m.set(n, Alive) }

// NotifyUpdate implements memberlist.EventDelegate. It is called when a member has
// restarted with another load balancer.
func (m *members) NotifyUpdate(n *memberlist.Node) {
	m.with(NodeID(n.Name), func(e *member) { e.balancer = string(n.Meta) })
}

// NotifyLeave implements memberlist.EventDelegate. It marks the member as Dead. If the member left
// cleanly, members.sent later changes the state to Left.
func (m *members) NotifyLeave(n *memberlist.Node) {
	m.set(n, Dead)
	m.departed(NodeID(n.Name))
}

func (m *members) set(n *memberlist.Node, state MemberState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.all[NodeID(n.Name)]
	if e == nil {
		e = &member{}
		m.all[NodeID(n.Name)] = e
	}
	if state == Dead && e.state.Live() {
		m.failures++
		m.live--
	}
	if state == Alive && !e.state.Live() {
		m.live++
	}
	if state == Alive {
		*e = member{} // incarnation numbers start over after a restart
	}
	m.revision.Add(1)
	e.node, e.address, e.balancer, e.state, e.since = *n, n.Address(), string(n.Meta), state, time.Now()
}

// AckPayload implements memberlist.PingDelegate.
func (m *members) AckPayload() []byte { return nil }

// NotifyPingComplete implements memberlist.PingDelegate.
func (m *members) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	m.with(NodeID(n.Name), func(e *member) { e.rtt = rtt })
}

// with calls change on the member with the given ID while holding m.mu. It does nothing if the
// member is unknown.
func (m *members) with(id NodeID, change func(*member)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.all[id]; e != nil {
		change(e)
	}
}

// sent updates member states from an outgoing memberlist message. Memberlist has no callback for
// suspect members, but it rebroadcasts every state change that it accepts.
//
// Memberlist occasionally loses a queued broadcast, which could leave a member in the Suspect state
// forever. The received and sweep methods therefore also clear that state.
func (m *members) sent(kind byte, body []byte) {
	switch kind {
	case wireSuspect:
		m.update(body, m.suspect)
	case wireDead:
		m.update(body, func(e *member, u update) {
			if e.state == Dead && u.From == u.Node {
				e.state = Left
				m.failures--
			}
		})
	case wireAlive:
		m.received(kind, body)
	}
}

// received updates member states from an incoming memberlist message. It detects members that are
// leaving, and suspect members that turn out to be alive.
func (m *members) received(kind byte, body []byte) {
	if kind == wireDead {
		m.update(body, func(e *member, u update) {
			e.leaving = e.leaving || u.From == u.Node && u.Incarnation >= e.aliveIncarnation
		})
	}
	if kind != wireAlive {
		return
	}
	m.update(body, func(e *member, u update) {
		e.leaving = e.leaving && u.Incarnation <= e.aliveIncarnation
		e.aliveIncarnation = max(e.aliveIncarnation, u.Incarnation)
		if e.state == Suspect && e.aliveIncarnation > e.suspectIncarnation {
			e.state, e.since = Alive, time.Now()
		}
	})
}

// update decodes an alive, suspect or dead message and calls act with the member that it refers to.
// It ignores malformed messages and unknown members.
func (m *members) update(body []byte, act func(*member, update)) {
	var u update
	if _, ok := m.decoder.decode(body, &u); ok {
		m.with(NodeID(u.Node), func(e *member) { act(e, u) })
	}
}

func (m *members) suspect(e *member, u update) {
	if e.state != Alive || u.Incarnation < e.aliveIncarnation {
		return
	}
	e.suspectIncarnation = max(e.suspectIncarnation, u.Incarnation)
	e.state, e.since = Suspect, time.Now()
	m.suspicions++
}

// helloFrom updates a member's UDP connectivity after a heartbeat message from it. packet is true
// if the message came over UDP. ago is the time since the member last received a packet from this
// node.
func (m *members) helloFrom(id NodeID, packet bool, ago time.Duration) {
	now := time.Now()
	m.with(id, func(e *member) {
		if packet {
			e.packetFrom = now
		}
		if at := now.Add(-ago); ago >= 0 && at.After(e.packetTo) {
			e.packetTo = at
		}
	})
}

// lastPacket returns the time since the last packet from a member, or -1 if there was none.
func (m *members) lastPacket(id NodeID) (ago time.Duration) {
	ago = -1
	m.with(id, func(e *member) {
		if !e.packetFrom.IsZero() {
			ago = time.Since(e.packetFrom)
		}
	})
	return ago
}

// udp returns the state of UDP connectivity between the member and this node. Detecting a failure
// takes longer in larger clusters.
func (e *member) udp(now time.Time, members int) string {
	fresh := max(udpFresh, 5*helloCycle(members))
	here, there := now.Sub(e.packetFrom) <= fresh, now.Sub(e.packetTo) <= fresh
	switch {
	case !e.state.Live():
		return udpUnknown
	case here && there:
		return udpOK
	case now.Sub(e.since) <= fresh:
		return udpUnknown
	case here || there:
		return udpOneWay
	}
	return udpUnreachable
}

// list returns all members, sorted by ID.
func (m *members) list() []Member {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]Member, 0, len(m.all))
	for id, e := range m.all {
		x := Member{ID: id, Address: e.address, LoadBalancer: e.balancer, State: e.state, Since: e.since, UDP: e.udp(now, m.live), RTT: e.rtt}
		if id == m.self {
			x.UDP = udpOK
		}
		out = append(out, x)
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// others returns the live members without this node.
func (m *members) others() (out []NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, e := range m.all {
		if id != m.self && e.state.Live() {
			out = append(out, id)
		}
	}
	slices.Sort(out) // so that only Options.Random decides a shuffled order
	return out
}

// node returns a live member in memberlist's form.
func (m *members) node(id NodeID) (n memberlist.Node, ok bool) {
	m.with(id, func(e *member) { n, ok = e.node, e.state.Live() })
	return n, ok
}

// failed reports whether a member is dead without having announced that it is leaving.
func (m *members) failed(id NodeID) (failed bool) {
	m.with(id, func(e *member) { failed = e.state == Dead && !e.leaving })
	return failed
}

// addresses returns the gossip address and the load balancer of a member. Both are empty if
// it is unknown.
func (m *members) addresses(id NodeID) (gossip, balancer string) {
	m.with(id, func(e *member) { gossip, balancer = e.address, e.balancer })
	return gossip, balancer
}

// sweep removes members that have been gone for longer than keepMember. It also resets
// long-suspected members to Alive, because memberlist would have reported a real failure by now.
func (m *members) sweep() {
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := time.Duration(suspicionMult*suspicionMax*max(1, math.Log10(float64(len(m.all))))) * probeInterval
	for id, e := range m.all {
		if e.state == Suspect && time.Since(e.since) > longest {
			e.state, e.since = Alive, time.Now()
		}
		if !e.state.Live() && time.Since(e.since) > keepMember {
			delete(m.all, id)
		}
	}
}

func (m *members) counts() (suspicions, failures int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.suspicions, m.failures
}

// needsStream reports whether a member must be contacted over TCP because UDP may not reach it.
//
// A new member is normally contacted over TCP until UDP is known to work. That would overload a
// large cluster at startup. In a large cluster, UDP is therefore assumed to reach a new member if
// it is known to reach any other member.
func (m *members) needsStream(id NodeID) bool {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.all[id]
	if e == nil {
		return true
	}
	if udp := e.udp(now, m.live); udp != udpUnknown || m.live <= largeCluster {
		return udp != udpOK
	}
	for _, other := range m.all {
		if other.udp(now, m.live) == udpOK {
			return false
		}
	}
	return true
}

// count returns the number of live members, including this node.
func (m *members) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.live
}
