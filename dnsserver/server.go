package dnsserver

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/internal/await"
	"meridian/internal/loglimit"
	"meridian/internal/network/arrivals"
	"meridian/internal/network/fdlimit"
	"meridian/internal/network/udp"
)

// Server answers DNS queries on its sockets.
type Server struct {
	options       Options
	view          atomic.Pointer[View]
	cookies       atomic.Pointer[CookieSecrets]
	limiter       *limiter
	conns         *connTable
	tcp           *counters // of all connections
	pool          sync.Pool // of *worker, for connections
	workers       atomic.Int64
	lastPanic     atomic.Int64 // second of the last one logged
	acceptErrors  loglimit.Limiter
	refusals      loglimit.Limiter // for refused messages without a valid signature
	signingState  atomic.Pointer[signingState]
	signingErrors loglimit.Limiter
	arrivals      arrivals.Log
	stop          chan struct{}
	updates       chan struct{} // one for each update that is being carried out
	running       sync.WaitGroup

	mu        sync.Mutex // guards what follows
	started   bool
	closed    bool
	listeners []*listener
}

// New binds every address over UDP and TCP; those that Options.Bind postpones
// follow later. Nothing is answered before Start, and everything is refused
// before Publish.
func New(o Options) (*Server, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("checking options of the dns server: %w", err)
	}
	o.Limits.Connections = o.affordable(fdlimit.Get())
	s := &Server{
		options: o, limiter: newLimiter(o.RateLimit, time.Now()),
		conns: newConnTable(o.Limits), tcp: newSocketCounters(), stop: make(chan struct{}),
		updates: make(chan struct{}, maxUpdates),
	}
	s.pool.New = func() any { return s.newWorker(s.tcp) }
	s.SetCookies(o.Cookies)
	if err := s.bind(); err != nil {
		return nil, errors.Join(err, s.closeSockets())
	}
	if o.Registerer != nil {
		if err := o.Registerer.Register(&collector{server: s}); err != nil {
			return nil, errors.Join(fmt.Errorf("registering dns metrics: %w", err), s.closeSockets())
		}
	}
	return s, nil
}

// Start begins to answer.
func (s *Server) Start() {
	s.mu.Lock()
	s.started = true
	for _, l := range s.listeners {
		s.serveOn(l)
	}
	s.mu.Unlock()
	s.options.Logger.Info("dns server started", "addresses", s.Addrs(), "udp_sockets", len(s.allCounters())-1)
}

// serveOn starts to answer queries to an address. s.mu is held.
func (s *Server) serveOn(l *listener) {
	for i, u := range l.udp {
		w := s.newWorker(l.counters[i])
		w.later = u.Later
		s.running.Go(func() { u.Serve(w.answerUDP) })
	}
	s.running.Go(func() { s.accept(l.tcp) })
}

// bound lists the addresses that are served.
func (s *Server) bound() []*listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.listeners)
}

// allCounters lists the counters of every UDP socket, and of TCP.
func (s *Server) allCounters() []*counters {
	out := []*counters{s.tcp}
	for _, l := range s.bound() {
		out = append(out, l.counters...)
	}
	return out
}

// Publish puts v into service, from the next query on.
func (s *Server) Publish(v *View) { s.view.Store(v) }

// SetCookies changes the cookie secrets. A zero Current stands for a random
// one.
func (s *Server) SetCookies(c CookieSecrets) {
	c.Others = slices.Clone(c.Others)
	if c.Current == (CookieSecret{}) {
		_, _ = cryptorand.Read(c.Current[:]) // never fails: it ends the process instead
	}
	s.cookies.Store(&c)
}

// Addrs returns the addresses served, in the order in which they were bound, at
// first that of Options.Listen; UDP and TCP have the same.
func (s *Server) Addrs() []netip.AddrPort {
	var out []netip.AddrPort
	for _, l := range s.bound() {
		out = append(out, l.addr)
	}
	return out
}

// Shutdown stops reading queries, sends pending replies, and closes everything.
// If ctx ends first, connections are closed at once and its error is returned.
// It may be called without Start, and more than once.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stopReading()
	var err error
	cancelAbort := context.AfterFunc(ctx, func() { s.conns.each(func(c *connection) { _ = c.Close() }) })
	s.running.Wait()
	if !cancelAbort() {
		err = fmt.Errorf("draining dns connections: %w", ctx.Err())
	}
	if s.options.Registerer != nil {
		s.options.Registerer.Unregister(&collector{server: s})
	}
	return errors.Join(err, s.closeSockets())
}

// stopping reports whether Shutdown has begun.
func (s *Server) stopping() bool { return await.Closed(s.stop) }

// listener is an address with its sockets.
type listener struct {
	addr netip.AddrPort
	udp  []*udp.Socket // several share the port, and the kernel distributes packets over them
	tcp  net.Listener

	counters []*counters // one per UDP socket
}

const bindAttempts = 16

// bind opens the sockets of all addresses.
func (s *Server) bind() error {
	for _, text := range s.options.Listen {
		addrs, err := parseListen(text)
		if err != nil {
			return err
		}
		for _, addr := range addrs {
			err := s.options.Bind(addr.String(), func() error {
				err := s.open(addr)
				if len(addrs) > 1 && addr.Addr().Is6() && errors.Is(err, syscall.EAFNOSUPPORT) {
					s.options.Logger.Warn("ipv6 unavailable, listener skipped", "listen", text)
					return nil
				}
				return err
			})
			if err != nil {
				return fmt.Errorf("binding dns address %q: %w", text, err)
			}
		}
	}
	return nil
}

// open binds an address, and answers there if the server has started.
func (s *Server) open(addr netip.AddrPort) error {
	l, err := s.bindAddr(addr)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping() {
		return l.close()
	}
	s.listeners = append(s.listeners, l)
	if s.started {
		s.serveOn(l)
	}
	return nil
}

// parseListen reads an address with a port. Without a host it stands for all of
// IPv4 and all of IPv6: two sockets, so that each reply has the family of its
// query.
func parseListen(text string) ([]netip.AddrPort, error) {
	all := strings.HasPrefix(text, ":")
	full := text
	if all {
		full = "0.0.0.0" + text
	}
	addr, err := netip.ParseAddrPort(full)
	if err != nil {
		return nil, fmt.Errorf("dns address %q: must be an IP address and a port between 0 and 65535", text)
	}
	out := []netip.AddrPort{netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())}
	if all {
		out = append(out, netip.AddrPortFrom(netip.IPv6Unspecified(), addr.Port()))
	}
	return out, nil
}

// bindAddr opens the sockets of one address. Port 0 becomes one that is free
// for both UDP and TCP.
func (s *Server) bindAddr(addr netip.AddrPort) (l *listener, err error) {
	for range bindAttempts {
		if l, err = s.bindOnce(addr); err == nil || addr.Port() != 0 {
			return l, err
		}
	}
	return nil, err
}

func (s *Server) bindOnce(addr netip.AddrPort) (*listener, error) {
	l := &listener{addr: addr}
	for range s.options.Limits.Sockets {
		u, err := udp.Open(udp.Options{Addr: l.addr, ReceiveBuffer: s.options.Limits.ReceiveBuffer, MaxReply: maxUDP})
		if err != nil {
			return nil, errors.Join(err, l.close())
		}
		l.udp, l.counters = append(l.udp, u), append(l.counters, newSocketCounters())
		l.addr = u.Addr()
	}
	network := "tcp6"
	if addr.Addr().Is4() {
		network = "tcp4"
	}
	var err error
	if l.tcp, err = net.Listen(network, l.addr.String()); err != nil {
		return nil, errors.Join(err, l.close())
	}
	return l, nil
}

func (l *listener) close() error {
	var errs []error
	for _, u := range l.udp {
		errs = append(errs, u.Close())
	}
	if l.tcp != nil {
		errs = append(errs, l.tcp.Close())
	}
	return errors.Join(errs...)
}

// stopReading ends the loops after they have answered what has arrived.
func (s *Server) stopReading() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping() {
		return
	}
	close(s.stop)
	past := time.Unix(1, 0)
	for _, l := range s.listeners {
		for _, u := range l.udp {
			u.Stop()
		}
		_ = l.tcp.(*net.TCPListener).SetDeadline(past)
	}
	s.conns.each(func(c *connection) { _ = c.SetReadDeadline(past) })
}

func (s *Server) closeSockets() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	var errs []error
	for _, l := range s.listeners {
		errs = append(errs, l.close())
	}
	return errors.Join(errs...)
}

// LastQueries returns when queries last arrived.
func (s *Server) LastQueries() arrivals.Times { return s.arrivals.Last() }
