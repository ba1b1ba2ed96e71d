package admin

import (
	"cmp"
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

	"meridian/internal/panics"
	"meridian/internal/redact"
)

// Options configures a Server. At least one of Listen and Socket must be set.
//
// Callers over TCP must authenticate if RequireAuth is set, if client CAs are
// configured, if the address is not a loopback address, or once a token or an identity provider exists.
// Otherwise, every loopback caller is an admin. On the unix socket, root and the user
// that runs the process are admins unless they send a token.
type Options struct {
	Listen            string        // host:port; a non-loopback address requires TLS and either tokens or client CAs; port 0 picks a free port
	Socket            string        // path of a unix socket, created with mode 0600
	MetricsListen     string        // host:port that serves only /metrics, without TLS or authentication; optional
	TLS               TLS           // TLS for Listen; the zero value disables it
	Authenticator     Authenticator // nil if tokens are not configured
	RequireAuth       bool          // require authentication on loopback even before a token exists
	RetryCertificates bool          // let New succeed if the certificates are unreadable; handshakes fail until they can be read
	Audit             *AuditLog     // optional; the caller must close it after Shutdown
	Sources           Sources
	Gatherer          prometheus.Gatherer   // source for /metrics; if nil, /metrics is empty
	Registerer        prometheus.Registerer // registers the server's own metrics; optional

	// Resumed reports whether this node has just resumed from a suspension. It is optional.
	Resumed func(now time.Time) bool

	// Bind creates a listener, either by calling bind or by other means. If Bind is nil,
	// bind is called directly.
	Bind func(address string, bind func() (net.Listener, error)) (net.Listener, error)

	Redactor *redact.Redactor // masks secrets in responses; optional
	Logger   *slog.Logger     // nil disables logging
	Limits   Limits
}

func (o Options) validate() error {
	if o.Listen == "" && o.Socket == "" {
		return errors.New("admin: a listen address or a socket is required")
	}
	if o.RequireAuth && o.Listen != "" && o.Authenticator == nil && o.TLS.ClientCAs == "" {
		return errors.New("admin: authentication is required, but neither tokens nor client CAs are configured")
	}
	return o.TLS.validate()
}

// beyondLoopback returns an error if an option required for a non-loopback address is
// missing.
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
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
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

	metrics         *http.Server // nil without MetricsListen
	metricsListener net.Listener

	closing    chan struct{} // closed by Shutdown to end event streams, so that draining can finish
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
	handler := newHandler(o, m, closing, newGate(o, certificates))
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
		ErrorLog:          panics.ServerLog(o.Logger),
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
	return s.bindMetrics(o)
}

// bindMetrics gives MetricsListen a server of its own, so that it cannot reach the API.
func (s *Server) bindMetrics(o Options) error {
	if o.MetricsListen == "" {
		return nil
	}
	l, err := o.Bind(o.MetricsListen, func() (net.Listener, error) { return net.Listen("tcp", o.MetricsListen) })
	if err != nil {
		return fmt.Errorf("binding metrics listen address %q: %w", o.MetricsListen, err)
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metricsHandler(o, o.Gatherer))
	s.metrics, s.metricsListener = newHTTP(o, mux), newLimitedListener(l, o.Limits.Connections)
	s.listeners = append(s.listeners, s.metricsListener)
	return nil
}

// Addr returns the bound TCP address; nil when there is only a socket.
func (s *Server) Addr() net.Addr { return s.addr }

// Loopback reports whether there is a TCP listener, bound to loopback only.
func (s *Server) Loopback() bool {
	a, ok := s.addr.(*net.TCPAddr)
	return ok && a.IP.IsLoopback()
}

// Start serves the listeners that New has bound, including connections that have
// arrived since New.
func (s *Server) Start() {
	for _, l := range s.listeners {
		server := s.http
		if l == s.metricsListener {
			server = s.metrics
		}
		s.serving.Go(func() {
			if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				s.log.Error("admin listener failed", "address", l.Addr().String(), "error", err)
			}
		})
	}
}

// Shutdown stops accepting connections, ends event streams and waits for in-flight
// requests. When the context ends, it closes their connections. Later calls return the
// same result.
func (s *Server) Shutdown(ctx context.Context) error {
	s.shutdown.Do(func() {
		close(s.closing)
		var errs []error
		if s.metrics != nil {
			errs = append(errs, s.metrics.Close())
		}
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
