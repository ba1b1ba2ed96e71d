package l4

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"
)

// front is one address of a listener. It is bound as soon as that is possible,
// and stays bound as long as a plan has a listener there.
type front struct {
	place
	listener atomic.Pointer[listener] // of the plan in service

	// The rest is protected by the mutex of the Proxy.
	bound socket    // nil: not yet
	err   error     // of the last attempt to bind it
	since time.Time // of err, or of bound
}

// place identifies an address across plans.
type place struct {
	protocol Protocol
	address  netip.AddrPort
	name     string // of the listener, if any free port will do
}

func placeOf(l Listener, a netip.AddrPort) place {
	if a.Port() == 0 {
		return place{l.Protocol, a, l.Name}
	}
	return place{protocol: l.Protocol, address: a}
}

// socket is a bound address.
type socket interface {
	Addr() net.Addr
	Close() error // what was accepted stays open
}

// bind binds the addresses that are not bound yet. The caller holds mu.
func (p *Proxy) bind() {
	for _, f := range p.order {
		if p.closed || f.bound != nil || p.fronts[f.place] != f {
			continue
		}
		old := f.err
		f.bound, f.err = p.listen(f)
		name, address := f.listener.Load().Name, f.address.String()
		switch {
		case f.err == nil:
			f.since = time.Now()
			p.log.Info("listener bound", "listener", name, "protocol", string(f.protocol), "address", f.bound.Addr().String())
		case old == nil || old.Error() != f.err.Error():
			f.since = time.Now()
			p.log.Error("listener not bound, retrying", "listener", name, "protocol", string(f.protocol), "address", address, "error", f.err)
		}
	}
}

// listen binds an address and starts to serve it.
func (p *Proxy) listen(f *front) (socket, error) {
	switch f.protocol {
	case TCP:
		return p.listenTCP(f)
	case UDP:
		return p.listenUDP(f)
	}
	return nil, fmt.Errorf("protocol is %q, TCP and UDP are allowed", f.protocol)
}

// listenTCP binds a TCP address and accepts connections there until it is closed.
func (p *Proxy) listenTCP(f *front) (socket, error) {
	bound, err := (&net.ListenConfig{KeepAlive: -1}).Listen(p.running(), "tcp", f.address.String()) // see connection.watch
	if err != nil {
		return nil, err
	}
	p.serving.Go(func() { p.accept(bound, f) })
	return bound, nil
}

// accept serves the connections of a socket. If the machine has no descriptors or
// memory left, it waits for some.
func (p *Proxy) accept(from net.Listener, f *front) {
	const shortest, longest = 5 * time.Millisecond, time.Second
	wait := shortest
	for {
		c, err := from.Accept()
		if err == nil {
			wait = shortest
			p.serving.Go(func() { p.serve(c, f.listener.Load(), nil) })
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if wait == shortest {
			p.log.Error("accepting connections failed", "address", from.Addr().String(), "error", err)
		}
		time.Sleep(wait)
		wait = min(2*wait, longest)
	}
}

// close closes the socket, if there is one.
func (f *front) close() {
	if f.bound != nil {
		_ = f.bound.Close()
		f.bound = nil
	}
}
