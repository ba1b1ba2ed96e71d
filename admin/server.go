package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Options are the parameters of New. Listen, Socket or both must be given.
//
// Authentication is in force over TCP if it is required, if client CAs are
// given, if the address is beyond loopback, and as soon as a token exists.
// Otherwise a caller over loopback is an admin. Root and the process's own user
// are always admins over the socket.
type Options struct {
	Listen            string        // host:port; beyond loopback only with TLS, and with tokens or client CAs; port 0 picks one
	Socket            string        // path of a unix socket; made with mode 0600
	TLS               TLS           // of Listen; the zero value: none
	Authenticator     Authenticator // nil: there are no tokens
	RequireAuth       bool          // over loopback too, before there is a token
	RetryCertificates bool          // New succeeds even if certificates cannot be read: handshakes fail until they can
	Audit             *AuditLog     // nil: none is kept; the caller closes it, after Shutdown
	Sources           Sources
	Gatherer          prometheus.Gatherer   // what /metrics shows; nil: nothing
	Registerer        prometheus.Registerer // for the server's own metrics; nil: none

	// Resumed reports whether this node was suspended until a moment ago; nil: never.
	Resumed func(now time.Time) bool

	// Bind makes a listener, by calling bind or in its place; nil: bind.
	Bind func(address string, bind func() (net.Listener, error)) (net.Listener, error)

	Logger *slog.Logger // nil: no log
	Limits Limits
}

func (o Options) validate() error {
	if o.Listen == "" && o.Socket == "" {
		return errors.New("admin: a listen address or a socket is required")
	}
	if o.Sources.Status == nil || o.Sources.Readiness == nil {
		return errors.New("admin: sources Status and Readiness are required")
	}
	if o.RequireAuth && o.Listen != "" && o.Authenticator == nil && o.TLS.ClientCAs == "" {
		return errors.New("admin: authentication is required, but neither tokens nor client CAs are configured")
	}
	return errors.Join(o.TLS.validate(), o.Limits.validate())
}

// beyondLoopback returns which option is missing for an address beyond
// loopback, or nil.
func (o Options) beyondLoopback() error {
	var missing []string
	if o.TLS.Certificate == "" {
		missing = append(missing, "a TLS certificate and key")
	}
	if o.Authenticator == nil && o.TLS.ClientCAs == "" {
		missing = append(missing, "authentication (tokens or client CAs)")
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("admin listen address %q: listening beyond loopback requires %s; alternatively, listen on 127.0.0.1 and connect through an SSH tunnel",
		o.Listen, strings.Join(missing, " and "))
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Resumed == nil {
		o.Resumed = func(time.Time) bool { return false }
	}
	if o.Bind == nil {
		o.Bind = func(_ string, bind func() (net.Listener, error)) (net.Listener, error) { return bind() }
	}
	if o.Gatherer == nil {
		o.Gatherer = prometheus.Gatherers{}
	}
	o.Limits = o.Limits.withDefaults()
	return o
}

// Server is the admin server of one node.
type Server struct {
	http      *http.Server
	listeners []net.Listener
	addr      net.Addr // of the TCP listener; nil without one
	log       *slog.Logger

	closing    chan struct{} // closed by Shutdown: ends event streams, so that draining can end
	serving    sync.WaitGroup
	shutdown   sync.Once
	shutdownOf error // result of the first Shutdown
}

// New validates the options and binds. After an error nothing stays bound.
func New(o Options) (*Server, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	m, err := newMetrics(o.Registerer)
	if err != nil {
		return nil, fmt.Errorf("registering admin metrics: %w", err)
	}
	certificates, err := newCertificates(o.TLS, o.Logger, m.certificates)
	switch {
	case err != nil && o.RetryCertificates:
		o.Logger.Error("admin certificate unreadable, retrying", "error", err)
	case err != nil:
		return nil, err
	}
	closing := make(chan struct{})
	handler, err := newHandler(o, m, closing, newGate(o, certificates))
	if err != nil {
		return nil, err
	}
	s := &Server{log: o.Logger, closing: closing, http: newHTTP(o, handler)}
	if err := s.bind(o, certificates); err != nil {
		return nil, errors.Join(err, s.Shutdown(context.Background()))
	}
	return s, nil
}

func newHTTP(o Options, handler http.Handler) *http.Server {
	return &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: o.Limits.ReadHeader,
		ReadTimeout:       o.Limits.Read,
		WriteTimeout:      o.Limits.Write,
		IdleTimeout:       o.Limits.Idle,
		MaxHeaderBytes:    o.Limits.Header,
		ConnState:         noteState,
		ConnContext:       withCaller,
		ErrorLog:          slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	}
}

func (s *Server) bind(o Options, certificates *certificates) error {
	if o.Listen != "" {
		l, beyond, err := listenTCP(o)
		if err != nil {
			return err
		}
		s.addr = l.Addr()
		members := newLimitedListener(l, o.Limits.Connections)
		members.beyond = beyond
		l = members
		if certificates != nil {
			l = tls.NewListener(members, certificates.config())
		}
		s.listeners = append(s.listeners, l)
	}
	if o.Socket != "" {
		l, err := o.Bind(o.Socket, func() (net.Listener, error) { return listenUnix(o.Socket) })
		if err != nil {
			return err
		}
		s.listeners = append(s.listeners, newLimitedListener(l, o.Limits.Connections))
	}
	return nil
}

// Addr returns the bound TCP address; nil when there is only a socket.
func (s *Server) Addr() net.Addr { return s.addr }

// Loopback reports whether there is a TCP listener, bound to loopback only.
func (s *Server) Loopback() bool {
	a, ok := s.addr.(*net.TCPAddr)
	return ok && a.IP.IsLoopback()
}

// Start serves the listeners that New has bound. Connections made since New are
// answered.
func (s *Server) Start() {
	for _, l := range s.listeners {
		s.serving.Go(func() {
			if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				s.log.Error("admin listener failed", "address", l.Addr().String(), "error", err)
			}
		})
	}
}

// Shutdown stops accepting, ends event streams, waits for requests until the
// context ends, and then closes their connections. Further calls return the
// same.
func (s *Server) Shutdown(ctx context.Context) error {
	s.shutdown.Do(func() {
		close(s.closing)
		var errs []error
		if err := s.http.Shutdown(ctx); err != nil {
			errs = append(errs, fmt.Errorf("draining admin requests: %w", err), s.http.Close())
		}
		for _, l := range s.listeners { // listeners that Start never passed to the HTTP server
			if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
				errs = append(errs, fmt.Errorf("closing admin listener: %w", err))
			}
		}
		s.serving.Wait()
		s.shutdownOf = errors.Join(errs...)
	})
	return s.shutdownOf
}
