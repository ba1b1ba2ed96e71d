package simnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"meridian/internal/testing/seedtest"
)

// Network is a set of hosts and the links between them.
type Network struct {
	mu          sync.Mutex
	seed        uint64
	hosts       map[string]*Host
	links       map[linkKey]*linkState
	defaultLink Link
	watch       func(from, to string, packet []byte)
	firewall    func(from, to netip.AddrPort) bool
}

// New returns a network without hosts whose links have a delay of 1 ms.
func New(seed uint64) *Network {
	return &Network{
		seed: seed, hosts: map[string]*Host{}, links: map[linkKey]*linkState{},
		defaultLink: Link{Delay: time.Millisecond},
	}
}

// Host returns the host with an IP address, and creates it if needed.
func (n *Network) Host(ip string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[ip]
	if h == nil {
		h = newHost(n, ip)
		n.hosts[ip] = h
	}
	return h
}

// SetAll sets all links to the same Link, including those of future hosts.
func (n *Network) SetAll(l Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.defaultLink = l
	for _, lane := range n.links {
		lane.Link = l
	}
}

// Change modifies the links from the hosts of one list to those of another.
func (n *Network) Change(from, to []string, alter func(*Link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range from {
		for _, b := range to {
			if a != b {
				alter(&n.link(a, b).Link)
			}
		}
	}
}

// Cut cuts the links from the hosts of one list to those of another.
func (n *Network) Cut(from, to []string) { n.Change(from, to, func(l *Link) { l.Cut = true }) }

// Split cuts the links between two lists of hosts, in both directions.
func (n *Network) Split(a, b []string) { n.Cut(a, b); n.Cut(b, a) }

// Heal resets all links to the Link of the last SetAll.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, lane := range n.links {
		lane.Link = n.defaultLink
	}
}

// Watch calls f for every packet that is sent, before any fault applies. f must
// not keep or change the packet.
func (n *Network) Watch(f func(from, to string, packet []byte)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watch = f
}

// SetFirewall drops all traffic for which allows returns false, in addition to the faults of
// the links. Both directions of a stream are judged as from the end that dialed. A nil
// function allows everything.
func (n *Network) SetFirewall(allows func(from, to netip.AddrPort) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.firewall = allows
}

// flow holds the addresses of a packet or a stream.
type flow struct{ from, to netip.AddrPort }

// allows reports whether the firewall lets a flow pass.
func (n *Network) allows(f flow) bool {
	n.mu.Lock()
	firewall := n.firewall
	n.mu.Unlock()
	return firewall == nil || firewall(f.from, f.to)
}

// linkState returns the link between two hosts; n.mu is held.
func (n *Network) link(from, to string) *linkState {
	l := n.links[linkKey{from, to}]
	if l == nil {
		l = &linkState{Link: n.defaultLink, rand: rand.New(seedtest.Source(n.seed, from+">"+to))}
		if from == to {
			l.Link = Link{Delay: 50 * time.Microsecond}
		}
		n.links[linkKey{from, to}] = l
	}
	return l
}

// packet returns the random delays after which copies of a packet arrive.
func (n *Network) packet(from, to string, data []byte) []time.Duration {
	n.mu.Lock()
	l := n.link(from, to)
	var out []time.Duration
	for range l.copies(len(data)) {
		out = append(out, l.delay())
	}
	watch := n.watch
	n.mu.Unlock()
	if watch != nil {
		watch(from, to, data)
	}
	return out
}

// segment returns the random delay of a piece of a stream; passes is false if
// the link is cut or a host is frozen.
func (n *Network) segment(from, to *Host) (delay time.Duration, passes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delay, passes = n.link(from.ip, to.ip).segment()
	return delay, passes && !from.frozen.Load() && !to.frozen.Load()
}

func (n *Network) host(ip string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hosts[ip]
}

// Link holds the faults between one host and another.
type Link struct {
	Delay  time.Duration // one-way delay of packets and streams
	Jitter time.Duration // maximum random delay that is added to Delay, evenly distributed

	Loss      float64 // share of packets that are lost; a stream is delayed instead
	Duplicate float64 // share of packets that arrive twice
	MTU       int     // larger packets are dropped; 0 means no limit

	Cut       bool // packets are lost, streams stall
	NoPackets bool // packets are lost, streams work
}

// retransmit is how long a stream waits after a loss before it tries again. The
// wait doubles up to maxRetransmit while the link is cut.
const (
	retransmit    = 200 * time.Millisecond
	maxRetransmit = 3200 * time.Millisecond
)

// linkKey identifies a link by its hosts.
type linkKey struct{ from, to string }

// linkState is a link with its own random numbers.
type linkState struct {
	Link
	rand *rand.Rand
}

// delay returns the random delay of the next packet or piece.
func (l *linkState) delay() time.Duration {
	if l.Jitter <= 0 {
		return l.Delay
	}
	return l.Delay + time.Duration(l.rand.Int64N(int64(l.Jitter)+1))
}

// copies returns how many copies of a packet arrive.
func (l *linkState) copies(size int) int {
	lost, twice := l.rand.Float64() < l.Loss, l.rand.Float64() < l.Duplicate
	switch {
	case l.Cut, l.NoPackets, l.MTU > 0 && size > l.MTU, lost:
		return 0
	case twice:
		return 2
	}
	return 1
}

// segment returns the random delay of a piece of a stream; passes is false if
// the link is cut.
func (l *linkState) segment() (delay time.Duration, passes bool) {
	delay = l.delay()
	if l.rand.Float64() < l.Loss {
		delay += retransmit
	}
	return delay, !l.Cut
}
