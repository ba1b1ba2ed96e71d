package startup

import (
	"net"
	"sync"

	"meridian/internal/catalogue"
)

// LateListener is a listener whose address may become available only after the
// node has started. Accept blocks until then.
type LateListener struct {
	address string
	settled chan struct{} // closed by a successful Bind or by Close

	mu     sync.Mutex
	bound  net.Listener // nil until Bind succeeds
	closed bool
}

// NewLateListener returns a listener that is not bound yet.
func NewLateListener(address string) *LateListener {
	return &LateListener{address: address, settled: make(chan struct{})}
}

// Binding returns the Component that binds a listen address.
func Binding(address string, bind func() error) Component {
	return Component{Code: catalogue.ListenerMissing, Subject: "listener/" + address, Consequence: "not listening on " + address, Start: bind}
}

// Listen binds a listener as a Component. If the bind has to be retried, it returns
// a LateListener.
func (s *Starter) Listen(address string, bind func() (net.Listener, error)) (net.Listener, error) {
	l := NewLateListener(address)
	if err := s.Start(Binding(address, func() error { return l.Bind(bind) })); err != nil {
		return nil, err
	}
	if bound := l.Listener(); bound != nil {
		return bound, nil
	}
	return l, nil
}

// Bind calls bind and adopts its listener. It does nothing after Close.
func (l *LateListener) Bind(bind func() (net.Listener, error)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	bound, err := bind()
	if err == nil {
		l.bound = bound
		close(l.settled)
	}
	return err
}

// Listener returns the bound listener, or nil if there is none yet.
func (l *LateListener) Listener() net.Listener {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bound
}

// Accept implements net.Listener.
func (l *LateListener) Accept() (net.Conn, error) {
	<-l.settled
	if bound := l.Listener(); bound != nil {
		return bound.Accept()
	}
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (l *LateListener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.bound != nil:
		return l.bound.Close()
	case !l.closed:
		l.closed = true
		close(l.settled)
	}
	return nil
}

// Addr implements net.Listener.
func (l *LateListener) Addr() net.Addr {
	if bound := l.Listener(); bound != nil {
		return bound.Addr()
	}
	if a, err := net.ResolveTCPAddr("tcp", l.address); err == nil {
		if a.IP == nil {
			a.IP = net.IPv6unspecified
		}
		return a
	}
	return &net.UnixAddr{Name: l.address, Net: "unix"}
}
