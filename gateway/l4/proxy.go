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
)

// Proxy serves the listeners of a plan.
type Proxy struct {
	o         Options
	log       *slog.Logger
	sniffing  *tls.Config // reads server names
	readers   readers
	buffers   buffers
	loops     *loops
	datagrams mover
	running   func() context.Context // done when everything that is left is cut off
	cancel    context.CancelFunc     // of running
	serving   sync.WaitGroup         // sockets, connections and sessions
	looping   sync.WaitGroup

	mu       sync.Mutex
	closed   bool
	fronts   map[place]*front
	order    []*front            // of the plan
	accounts map[string]*account // by name of the listener; also removed ones that have open flows
	ports    []*port             // of UDP; also removed ones that have sessions
	state    locationState
}

// New returns a proxy without listeners.
func New(o Options) (*Proxy, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	loops, err := newLoops()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Proxy{
		o: o, log: o.Logger, running: func() context.Context { return ctx }, cancel: cancel,
		sniffing: sniffing(), loops: loops, fronts: map[place]*front{}, accounts: map[string]*account{},
	}
	p.datagrams = newMover(p)
	if o.Registerer != nil {
		if err := o.Registerer.Register(newCollector(p)); err != nil {
			cancel()
			loops.close()
			return nil, fmt.Errorf("registering metrics of listeners: %w", err)
		}
	}
	p.looping.Go(p.loop)
	p.looping.Go(loops.run)
	return p, nil
}

// Apply puts the listeners of a plan in service. Those that are new are bound,
// removed ones are closed; the others and all open connections stay. It returns
// the addresses that could not be bound; Status has them later.
func (p *Proxy) Apply(listeners []Listener) []Problem {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil
	}
	old := p.fronts
	p.fronts, p.order = map[place]*front{}, nil
	for _, l := range listeners {
		mine := newListener(l, p.account(l.Name), p.o.Certificates)
		for _, a := range l.Addresses {
			where := placeOf(l, a)
			f := old[where]
			if f == nil || p.fronts[where] != nil {
				f = &front{place: where, since: time.Now()}
			}
			f.listener.Store(mine)
			p.order = append(p.order, f)
			if p.fronts[where] == nil {
				p.fronts[where] = f
			} else {
				f.err = fmt.Errorf("listener %q has this address too", p.fronts[where].listener.Load().Name)
			}
			delete(old, where)
		}
	}
	for _, f := range old {
		f.close()
	}
	p.bind()
	var out []Problem
	for _, f := range p.order {
		if f.err != nil {
			out = append(out, Problem{Listener: f.listener.Load().Name, Protocol: f.protocol, Address: f.address, Err: f.err})
		}
	}
	return out
}

// account returns the account of a listener. The caller holds mu.
func (p *Proxy) account(name string) *account {
	a := p.accounts[name]
	if a == nil {
		a = newAccount(p.o.Limits.Connections)
		p.accounts[name] = a
	}
	return a
}

// Follow sets whether the location is disabled. It may be called repeatedly with
// the same state. Connections that are open when the location is disabled are
// closed once they have had their listener's Drain.
func (p *Proxy) Follow(s State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state.Off && s.Off && p.state.Since.Equal(s.Since) {
		return
	}
	p.state = locationState{State: s, changed: time.Now(), spread: p.o.Limits.Spread}
}

// drained reports whether the location has been disabled for longer than connections
// of a listener may stay.
func (p *Proxy) drained(l *listener) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state.Off && time.Since(p.state.changed) >= l.Drain
}

// loop looks at all flows, and binds addresses that have become free.
func (p *Proxy) loop() {
	sweep, retry := time.NewTicker(p.o.Limits.Sweep), time.NewTicker(p.o.Limits.Retry)
	defer sweep.Stop()
	defer retry.Stop()
	for {
		select {
		case now := <-sweep.C:
			accounts, state := p.current()
			for _, a := range accounts {
				a.sweep(now, state, p.o.Limits.Peer/5)
			}
		case <-retry.C:
			p.mu.Lock()
			p.bind()
			p.mu.Unlock()
		case <-p.running().Done():
			return
		}
	}
}

// current returns the state of the location and all accounts, without those that
// nothing needs any more.
func (p *Proxy) current() ([]*account, locationState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	planned := map[*account]bool{}
	for _, f := range p.order {
		planned[f.listener.Load().account] = true
	}
	maps.DeleteFunc(p.accounts, func(_ string, a *account) bool { return !planned[a] && a.retire() })
	return slices.Collect(maps.Values(p.accounts)), p.state
}

// Relayed serves a connection that another location relays, whatever the state
// of this one. It returns when the connection has ended. client and serverName
// are those that the other node has determined.
func (p *Proxy) Relayed(c net.Conn, listener string, client backend.Client, serverName string) {
	l := p.find(listener)
	if l == nil {
		p.log.Warn("relayed connection has unknown listener", "listener", listener)
		reset(c)
		return
	}
	defer p.serving.Done()
	client.ServerName = serverName
	p.serve(c, l, &opening{from: client})
}

// find returns the TCP listener of a name, and counts its caller in serving; nil:
// there is none.
func (p *Proxy) find(name string) *listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.order {
		if l := f.listener.Load(); l.Name == name && l.Protocol == TCP && !p.closed {
			p.serving.Add(1)
			return l
		}
	}
	return nil
}

// Shutdown closes all listeners and waits until their connections have ended.
// When ctx ends, it resets the rest.
func (p *Proxy) Shutdown(ctx context.Context) error {
	p.mu.Lock()
	p.closed = true
	for _, f := range p.fronts {
		f.close()
	}
	p.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.serving.Wait()
	}()
	var err error
	select {
	case <-ended:
	case <-ctx.Done():
		if n := p.cut(); n > 0 {
			err = fmt.Errorf("draining listeners: %d connections are cut off: %w", n, ctx.Err())
		}
	}
	p.cancel()
	<-ended
	p.loops.close()
	p.datagrams.close()
	p.looping.Wait()
	return err
}

// cut ends everything that is open, and returns how much that was.
func (p *Proxy) cut() int {
	p.mu.Lock()
	accounts := slices.Collect(maps.Values(p.accounts))
	p.mu.Unlock()
	n := 0
	for _, a := range accounts {
		n += a.shut()
	}
	return n
}
