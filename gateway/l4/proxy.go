package l4

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"meridian/gateway/backend"
	"meridian/internal/await"
	"meridian/internal/bufpool"
)

// Proxy serves the TCP and UDP listeners of a plan.
type Proxy struct {
	opts        Options
	log         *slog.Logger
	sniConfig   *tls.Config // for peekServerName
	readers     readerPool
	buffers     bufpool.Pool[[largeBufferSize]byte] // shared by all copiers
	loops       *tcpLoops
	udpLoops    udpLoops
	baseContext func() context.Context // returns a context that is cancelled at the end of Shutdown
	cancel      context.CancelFunc     // cancels that context
	serving     sync.WaitGroup         // counts accept loops, connections and sessions
	background  sync.WaitGroup

	mu         sync.Mutex
	closed     bool
	frontends  map[bindKey]*frontend
	ordered    []*frontend           // frontends in the order of the plan
	flowTables map[string]*flowTable // by listener name; includes removed listeners that still have open flows
	ports      []*udpPort            // includes removed ports that still have sessions
	state      locationState
}

// New returns a Proxy without listeners.
func New(o Options) (*Proxy, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	loops, err := newTCPLoops()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Proxy{
		opts: o, log: o.Logger, baseContext: func() context.Context { return ctx }, cancel: cancel,
		sniConfig: newSNIConfig(), loops: loops, frontends: map[bindKey]*frontend{}, flowTables: map[string]*flowTable{},
	}
	p.udpLoops.running = &p.background
	if err := newCollector(p).Register(o.Registerer); err != nil {
		cancel()
		loops.close()
		return nil, fmt.Errorf("registering listener metrics: %w", err)
	}
	p.background.Go(p.maintain)
	return p, nil
}

// Apply makes listeners the active set. It binds new addresses and closes removed ones,
// and does not affect open connections. Status reports the addresses that could not be
// bound until a retry succeeds.
func (p *Proxy) Apply(listeners []Listener) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	old := p.frontends
	p.frontends, p.ordered = map[bindKey]*frontend{}, nil
	for _, l := range listeners {
		compiled := newListener(l, p.flowTableFor(l.Name), p.opts.Certificates)
		for _, a := range l.Addresses {
			key := bindKeyOf(l, a)
			f := old[key]
			if f == nil || p.frontends[key] != nil {
				f = &frontend{bindKey: key, since: time.Now()}
			}
			f.listener.Store(compiled)
			p.ordered = append(p.ordered, f)
			if p.frontends[key] == nil {
				p.frontends[key] = f
			} else {
				f.err = fmt.Errorf("the address is already used by listener %q", p.frontends[key].listener.Load().Name)
			}
			delete(old, key)
		}
	}
	for _, f := range old {
		f.close()
	}
	p.bind()
}

// flowTableFor returns the flow table of the named listener, creating it if necessary.
// The caller holds mu.
func (p *Proxy) flowTableFor(name string) *flowTable {
	a := p.flowTables[name]
	if a == nil {
		a = newFlowTable(p.opts.Limits.Connections)
		a.name, a.shares = name, p.opts.Shares
		p.flowTables[name] = a
	}
	return a
}

// Follow sets whether the location is disabled. It is safe to call repeatedly with the
// same state. Connections that are open when the location is disabled are closed after
// their listener's Drain time.
func (p *Proxy) Follow(s State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state.Off && s.Off && p.state.Since.Equal(s.Since) {
		return
	}
	p.state = locationState{State: s, changed: time.Now(), spread: p.opts.Limits.Spread}
}

// drained reports whether the location has been disabled for at least l's Drain time.
func (p *Proxy) drained(l *listener) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state.Off && time.Since(p.state.changed) >= l.Drain
}

// maintain periodically sweeps all flows and retries the addresses that are not bound.
func (p *Proxy) maintain() {
	sweep, retry := time.Tick(p.opts.Limits.Sweep), time.Tick(p.opts.Limits.Retry)
	for {
		select {
		case now := <-sweep:
			tables, state := p.current()
			for _, a := range tables {
				a.sweep(now, state, p.opts.Limits.Peer/5)
			}
		case <-retry:
			p.mu.Lock()
			p.bind()
			p.mu.Unlock()
		case <-p.baseContext().Done():
			return
		}
	}
}

// current returns all flow tables and the location's state. It first drops the tables
// of removed listeners that have no open flows.
func (p *Proxy) current() ([]*flowTable, locationState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	planned := map[*flowTable]bool{}
	for _, f := range p.ordered {
		planned[f.listener.Load().flowTable] = true
	}
	maps.DeleteFunc(p.flowTables, func(_ string, a *flowTable) bool { return !planned[a] && a.retire() })
	return slices.Collect(maps.Values(p.flowTables)), p.state
}

// Relayed serves a connection that another node has relayed, even if this location is
// disabled. It blocks until the connection has ended. client and serverName are as the
// other node reported them.
func (p *Proxy) Relayed(c net.Conn, listener string, client backend.Client, serverName string) {
	l := p.acquireListener(listener)
	if l == nil {
		p.log.Warn("relayed connection has unknown listener", "listener", listener)
		reset(c)
		return
	}
	defer p.serving.Done()
	client.ServerName = serverName
	p.serve(c, l, &client)
}

// acquireListener returns the TCP listener with the given name, or nil if there is
// none. If it returns a listener, the caller must call p.serving.Done.
func (p *Proxy) acquireListener(name string) *listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.ordered {
		if l := f.listener.Load(); l.Name == name && l.Protocol == TCP && !p.closed {
			p.serving.Add(1)
			return l
		}
	}
	return nil
}

// Shutdown closes all listeners and waits for their connections to end. When ctx is
// done, it resets the remaining connections.
func (p *Proxy) Shutdown(ctx context.Context) error {
	p.mu.Lock()
	p.closed = true
	for _, f := range p.frontends {
		f.close()
	}
	p.mu.Unlock()
	ended := await.Idle(&p.serving)
	var err error
	if await.Done(ctx, ended) != nil {
		if n := p.abortAll(); n > 0 {
			err = fmt.Errorf("draining listeners: %d connections were aborted: %w", n, ctx.Err())
		}
	}
	p.cancel()
	<-ended
	p.loops.close()
	p.udpLoops.close()
	p.background.Wait()
	return err
}

// abortAll ends all open flows and returns their number.
func (p *Proxy) abortAll() int {
	p.mu.Lock()
	tables := slices.Collect(maps.Values(p.flowTables))
	p.mu.Unlock()
	n := 0
	for _, a := range tables {
		n += a.shutdown()
	}
	return n
}
