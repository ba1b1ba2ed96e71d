package front

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"meridian/internal/backoff"
	"meridian/internal/bufpool"
	"meridian/internal/network/epoll"
	"meridian/internal/network/rawio"
)

// Server serves the connections of one listener.
type Server struct {
	config *http.Server
	http1  *fallback // for unusual HTTP/1 requests
	http2  *fallback // for HTTP/2 and failed TLS handshakes

	poller *epoll.Poller // nil if connections cannot be parked
	// startPoller is called when the poller gets a socket. Until then no goroutine waits in the
	// kernel, which would stop the fake clock of a test.
	startPoller func()

	warm     atomic.Int32 // number of warm connections
	draining atomic.Bool
	buffers  bufpool.Pool[readBuffer]
	outputs  bufpool.Pool[output]
	batcher  *rawio.Batcher

	mu       sync.Mutex
	conns    map[uint64]*conn // by ID; excludes those that were handed to net/http
	lastID   uint64
	listener net.Listener
	emptied  chan struct{} // closed when conns becomes empty while draining
}

// New returns a Server that behaves like config, and uses config for the connections
// that it does not serve itself.
//
// config must have a Handler, a ReadHeaderTimeout, an IdleTimeout, MaxHeaderBytes, an
// ErrorLog, a BaseContext and a ConnContext. The connection that ConnContext receives
// may be wrapped in types with a NetConn method. If TLSConfig is set, connections use
// TLS. ReadTimeout and WriteTimeout are not supported, and ConnState is called only for
// HTTP/2 connections and failed handshakes. If anything but the Server closes accepted
// connections, they must have a method OnClose(func()) that reports it.
func New(config *http.Server) *Server {
	http1 := &http.Server{
		Handler: config.Handler, Protocols: new(http.Protocols),
		ReadHeaderTimeout: config.ReadHeaderTimeout, IdleTimeout: config.IdleTimeout,
		MaxHeaderBytes: config.MaxHeaderBytes, MaxHeaderValueCount: config.MaxHeaderValueCount,
		ErrorLog: config.ErrorLog, BaseContext: config.BaseContext, ConnContext: config.ConnContext,
	}
	http1.Protocols.SetHTTP1(true)
	return &Server{
		config: config, http2: newFallback(config), http1: newFallback(http1),
		batcher: rawio.NewBatcher(), conns: map[uint64]*conn{}, emptied: make(chan struct{}),
	}
}

// Serve accepts connections until l is closed or fails, and passes the error to failed
// unless the server is shutting down. It continues to serve the open connections, and
// returns once Shutdown or Close has ended them.
func (s *Server) Serve(l net.Listener, failed func(error)) {
	if !s.begin(l) {
		return
	}
	base, tlsConfig := context.WithoutCancel(s.config.BaseContext(l)), s.config.TLSConfig.Clone()
	var running sync.WaitGroup
	running.Go(func() { s.http2.serve(l.Addr()) })
	running.Go(func() { s.http1.serve(l.Addr()) })
	if poller, err := epoll.New(); err == nil {
		s.poller = poller
		s.startPoller = sync.OnceFunc(func() { running.Go(func() { poller.Run(s.ready) }) })
	}
	for {
		nc, err := s.accept(l)
		if err != nil {
			if !s.draining.Load() {
				failed(err)
			}
			break
		}
		c := &conn{server: s, nc: nc, accepted: nc, opened: time.Now()}
		if s.add(c) {
			go c.start(base, tlsConfig)
		}
	}
	<-s.emptied
	if s.poller != nil {
		s.poller.Close()
	}
	running.Wait()
}

// begin records the listener, and reports whether the server may still use it.
func (s *Server) begin(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listener = l
	return !s.draining.Load()
}

// accept returns the next connection. It retries after temporary errors, such as a
// shortage of file descriptors.
func (s *Server) accept(l net.Listener) (net.Conn, error) {
	for failures := 0; ; failures++ {
		nc, err := l.Accept()
		var temporary interface{ Temporary() bool }
		if err == nil || !errors.As(err, &temporary) || !temporary.Temporary() || s.draining.Load() {
			return nc, err
		}
		s.config.ErrorLog.Printf("accepting a connection: %v; retrying in %v", err, backoff.Accept(failures))
		time.Sleep(backoff.Accept(failures))
	}
}

// add registers a new connection. If the server is draining, it closes the connection
// and returns false.
func (s *Server) add(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Load() {
		_ = c.nc.Close()
		return false
	}
	s.lastID++
	c.id = s.lastID
	s.conns[c.id] = c
	return true
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.id)
	if len(s.conns) == 0 && s.draining.Load() {
		close(s.emptied)
	}
}

// ready passes an event of the poller to the connection with the given ID.
func (s *Server) ready(id uint64) {
	s.mu.Lock()
	c := s.conns[id]
	s.mu.Unlock()
	if c != nil {
		c.ready()
	}
}

// drain stops accepting connections, and returns the open ones.
func (s *Server) drain() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.draining.Swap(true) {
		if s.listener != nil {
			_ = s.listener.Close()
		}
		if len(s.conns) == 0 {
			close(s.emptied)
		}
	}
	return slices.Collect(maps.Values(s.conns))
}

// Shutdown closes the listener and the idle connections, and waits until the others
// have finished their requests or ctx is done. A new HTTP/1 connection has newConnGrace to
// send its first request. Connections that have not yet started HTTP/2 can no longer do so.
func (s *Server) Shutdown(ctx context.Context) error {
	var group errgroup.Group
	group.Go(func() error { return s.http2.server.Shutdown(ctx) })
	group.Go(func() error {
		// net/http drops the requests that it reads after its Shutdown is called, so wait first.
		s.awaitHTTP1(ctx)
		err := s.http1.server.Shutdown(ctx)
		// Clients open spare connections that they never use. Closing them does not abort a request.
		if !s.closeIdle(0) {
			return ctx.Err()
		}
		return err
	})
	return group.Wait()
}

// awaitHTTP1 closes HTTP/1 connections as they become idle, until none is left or ctx is done.
func (s *Server) awaitHTTP1(ctx context.Context) {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for emptied := s.emptied; ctx.Err() == nil; {
		s.http1.server.SetKeepAlivesEnabled(false) // also closes its idle connections
		if s.closeIdle(newConnGrace) && s.http1.open.Load() == 0 {
			return
		}
		select {
		case <-emptied:
			emptied = nil
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

// closeIdle calls closeIfIdle on each connection, and reports whether all are closed.
func (s *Server) closeIdle(grace time.Duration) bool {
	all := true
	for _, c := range s.drain() {
		all = c.closeIfIdle(grace) && all
	}
	return all
}

// Close closes the listener and all connections, and cancels their requests.
func (s *Server) Close() error {
	for _, c := range s.drain() {
		c.abort()
	}
	return errors.Join(s.http2.server.Close(), s.http1.server.Close())
}
