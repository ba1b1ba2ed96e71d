package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"meridian/internal/loglimit"
)

// ErrStopped is returned by a Cluster that is not running.
var ErrStopped = errors.New("cluster is not running")

// leaveTimeout is how long Leave waits for its message to go out.
const leaveTimeout = 3 * time.Second

// Cluster connects this node to the other nodes.
type Cluster struct {
	o         Options
	keys      *KeyRing
	transport *transport
	gossip    *gossip
	streams   *streams
	refusals  loglimit.Limiter
	foreign   atomic.Pointer[foreignNode] // last node seen using an unknown gossip key, or nil

	mu      sync.Mutex // serializes Start, Leave and Shutdown
	state   phase
	stop    chan struct{}
	running sync.WaitGroup
}

type phase int

const (
	bound phase = iota
	serving
	ended
)

// New opens the listeners for gossip and peer streams. Nothing is sent before Start.
func New(o Options) (*Cluster, error) {
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("reading cluster options: %w", err)
	}
	o = o.withDefaults()
	s, err := newStreams(o)
	if err != nil {
		return nil, err
	}
	c, err := assemble(o, s)
	if err != nil {
		_ = s.shutdown(context.Background()) // report the original error
		return nil, err
	}
	return c, nil
}

// assemble sets up gossip and combines it with s into a Cluster.
func assemble(o Options, s *streams) (*Cluster, error) {
	keys, err := newKeyRing(o.Keys)
	if err != nil {
		return nil, err
	}
	s.router.guard = &guard{label: o.Label, keys: keys, decoder: newDecoder()}
	g := newGossip(o)
	g.members.departed = func(id NodeID) { s.router.departed(id, g.members.failed) }
	t, err := bindTransport(o, s.router, g.members)
	if err != nil {
		return nil, err
	}
	if o.LoadBalancer != "" {
		t.forwarder = &forwarder{self: g.self, transport: t, members: g.members, streams: s, conns: map[net.Conn]bool{}}
	}
	c := &Cluster{o: o, keys: keys, transport: t, gossip: g, streams: s, stop: make(chan struct{})}
	c.gossip.address, c.gossip.call = c.GossipAddr, s.call
	s.calls.add(callRecords, c.gossip.serveRecords)
	s.calls.add(callPull, c.gossip.servePull)
	s.calls.add(callFetch, c.gossip.serveFetch)
	t.refused, t.received = c.refused, c.gossip.members.received
	t.sent = func(kind byte, body []byte) {
		c.gossip.metrics.sent.WithLabelValues(messageType(kind)).Inc()
		c.gossip.members.sent(kind, body)
	}
	if err := c.gossip.metrics.Register(o.Registerer); err != nil {
		_ = t.Shutdown() // never fails
		return nil, fmt.Errorf("registering gossip metrics: %w", err)
	}
	return c, nil
}

// foreignKeyFor is how long ForeignNode keeps reporting a node that used an unknown gossip key. It
// is long enough to span several join attempts.
const foreignKeyFor = 4 * maxRejoin

// foreignNode is a node that uses this cluster's name but an unknown gossip key.
type foreignNode struct {
	from string // ip:port, possibly of a NAT or proxy
	at   time.Time
}

// ForeignNode returns the address of a node that recently used an unknown gossip key, or "" if
// there is none.
func (c *Cluster) ForeignNode() string {
	if s := c.foreign.Load(); s != nil && time.Since(s.at) <= foreignKeyFor {
		return s.from
	}
	return ""
}

// refused counts rejected gossip traffic, and logs it at most once a second.
func (c *Cluster) refused(path, from string, why error) {
	reason := "broken"
	r, ok := errors.AsType[refusal](why)
	if ok {
		reason = string(r)
	}
	c.gossip.metrics.refused.WithLabelValues(path, reason).Inc()
	if reason == "broken" || c.transport.closed() {
		return
	}
	if r == refusedKey {
		c.foreign.Store(&foreignNode{from, time.Now()})
	}
	if skipped, ok := c.refusals.Allow(1, time.Second); ok {
		c.o.Logger.Warn("gossip refused", "path", path, "reason", reason, "address", from, "lines_skipped", skipped)
	}
}

// Start joins the cluster, and keeps reconnecting to missing nodes until Shutdown.
func (c *Cluster) Start() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != bound {
		return ErrStopped
	}
	g := c.gossip
	g.refresh()
	d := &delegate{balancer: c.o.LoadBalancer, members: g.members, in: g.in, out: g.out, state: func() []byte { return *g.state.Load() }}
	list, err := memberlist.Create(configure(c.o, d, c.transport, c.keys, c.o.Logger))
	if err != nil {
		return fmt.Errorf("starting gossip: %w", err)
	}
	g.list.Store(list)
	c.transport.serve()
	for _, run := range []func(<-chan struct{}){g.receive, g.runChanged, g.sendFresh, g.runHello, g.runFetches, g.rejoin} {
		c.running.Go(func() { run(c.stop) })
	}
	c.streams.start()
	c.state = serving
	return nil
}

// Leave announces this node's departure, so that others do not treat it as a failure. Gossip
// continues until Shutdown.
func (c *Cluster) Leave(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != serving {
		return ErrStopped
	}
	if f := c.transport.forwarder; f != nil {
		f.leave()
	}
	wait := leaveTimeout
	if end, ok := ctx.Deadline(); ok {
		wait = max(min(wait, time.Until(end)), time.Millisecond)
	}
	if err := c.gossip.list.Load().Leave(wait); err != nil {
		return fmt.Errorf("leaving the cluster: %w", err)
	}
	return nil
}

// Shutdown stops this package's goroutines and waits for them. A memberlist probe may keep running
// for a few more seconds.
func (c *Cluster) Shutdown(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == ended {
		return nil
	}
	c.state = ended
	close(c.stop)
	c.gossip.streamQueues.close()
	err := c.streams.shutdown(ctx)
	if f := c.transport.forwarder; f != nil {
		f.shutdown(ctx)
	}
	if list := c.gossip.list.Load(); list != nil {
		err = errors.Join(err, list.Shutdown())
	} else {
		err = errors.Join(err, c.transport.Shutdown())
	}
	c.running.Wait()
	c.gossip.streamQueues.wg.Wait()
	if err != nil {
		return fmt.Errorf("shutting down the cluster: %w", err)
	}
	return nil
}

// Members returns all members, including this node, sorted by ID. Dead and departed members are
// listed for a day.
func (c *Cluster) Members() []Member {
	names := map[NodeID]string{c.gossip.self: c.o.Name}
	for _, p := range c.o.Roster() {
		names[p.ID] = p.Name
	}
	all := c.gossip.members.list()
	for i := range all {
		all[i].Name = names[all[i].ID]
	}
	return all
}

// Reaches reports whether gossip considers a member alive or suspect.
func (c *Cluster) Reaches(id NodeID) bool {
	_, live := c.gossip.members.node(id)
	return live
}

// Revision returns a counter that increases whenever a member becomes reachable or unreachable.
func (c *Cluster) Revision() uint64 { return c.gossip.members.revision.Load() }

// Alone reports whether this node has tried to join the others and has met none.
func (c *Cluster) Alone() bool {
	return c.gossip.joinTried.Load() && len(c.gossip.members.others()) == 0
}

// Awareness is memberlist's health score of this node: 0 is healthy.
func (c *Cluster) Awareness() int { return c.gossip.awareness() }

// Broadcast queues a message for all members and does not block. Delivery is best effort, but
// periodic synchronization recovers lost records within seconds.
func (c *Cluster) Broadcast(k Kind, message []byte) { c.gossip.broadcast(k, message) }

// Call sends a request to another node and waits for the response. If the remote handler fails, the
// error is a *RemoteError.
func (c *Cluster) Call(ctx context.Context, to NodeID, method string, body []byte) ([]byte, error) {
	return c.streams.call(ctx, to, method, body)
}

// DialRelay opens a relay connection to a node. This is an authenticated byte stream, which
// gateways use to pass client traffic to each other.
func (c *Cluster) DialRelay(ctx context.Context, to NodeID) (net.Conn, error) {
	return c.streams.dialRelay(ctx, to)
}

// Relays returns the listener for relay connections. Each connection has a method Peer() NodeID.
func (c *Cluster) Relays() net.Listener { return c.streams.relay }

// GossipAddr returns the gossip address that this node advertises to other nodes.
func (c *Cluster) GossipAddr() string { return c.transport.advertise.String() }

// StreamsAddr returns the listen address for peer streams.
func (c *Cluster) StreamsAddr() string { return c.streams.listener.Addr().String() }

// Keys returns the ring of gossip keys.
func (c *Cluster) Keys() *KeyRing { return c.keys }
