package peerlink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"meridian/gateway/wire/h1"
)

// Options configures a Table.
type Options struct {
	Transport func(node string) http.RoundTripper // returns nil for an unknown node; see NewTransport
	PingPath  string
	Go        func(func()) // starts a goroutine, which the Table's owner waits for
	Logger    *slog.Logger
}

// Table holds the health of each node that requests have been relayed to.
type Table struct {
	opts Options
	mu   sync.RWMutex
	m    map[string]*peerHealth
}

// Reasons why a node was not contacted.
var (
	ErrUnknown = errors.New("the node is unknown")
	ErrEjected = errors.New("the node is ejected after repeated connection failures")
)

// New returns an empty Table.
func New(o Options) *Table { return &Table{opts: o, m: map[string]*peerHealth{}} }

func (s *Table) get(node string) *peerHealth {
	s.mu.RLock()
	m := s.m[node]
	s.mu.RUnlock()
	if m != nil {
		return m
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.m[node] == nil {
		if len(s.m) >= maxPeers {
			clear(s.m) // forget nodes that no longer exist; the state of the others is quickly rebuilt
		}
		s.m[node] = &peerHealth{}
	}
	return s.m[node]
}

// Relay sends a client's request to a node. It never sends it twice, and leaves its body open.
//
// If wait is positive, nothing was sent, so another node may be tried now, or this one after wait.
func (s *Table) Relay(node string, r *http.Request) (res *http.Response, wait time.Duration, err error) {
	t := s.opts.Transport(node)
	if t == nil {
		return nil, unknownWait, ErrUnknown
	}
	health := s.get(node)
	if wait, ok := health.admit(time.Now()); !ok {
		return nil, wait, ErrEjected
	}
	a := newAttempt(r, health)
	defer func() { health.release(a.connected.Load()) }()
	if client, ok := t.(*h1.Transport); ok {
		res, _, err = client.Send(a.request, 0)
	} else {
		res, err = t.RoundTrip(a.request)
	}
	if conn := a.conn.Load(); err != nil && conn != nil && conn.aborted.Load() {
		err = fmt.Errorf("the node has stopped responding: %w", os.ErrDeadlineExceeded)
	}
	if _, failed := errors.AsType[*ConnectError](err); !failed || a.connected.Load() || r.Context().Err() != nil {
		return res, 0, err
	}
	if !IsExhausted(err) {
		health.failed(time.Now())
	}
	return nil, health.retryAfter(time.Now()), err
}

// Dial opens a connection to a node with dial, unless the node is ejected.
func (s *Table) Dial(ctx context.Context, node string, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	health := s.get(node)
	if _, ok := health.admit(time.Now()); !ok {
		return nil, ErrEjected
	}
	c, err := dial(ctx)
	defer func() { health.release(c != nil) }()
	if err != nil {
		if !errors.Is(ctx.Err(), context.Canceled) && !IsExhausted(err) {
			health.failed(time.Now())
		}
		return nil, &ConnectError{Err: err}
	}
	health.connected()
	tracked := &relayConn{Conn: c}
	health.track(tracked)
	return tracked, nil
}

// Notify sends a request without a body, even to an ejected node, and discards the response.
func (s *Table) Notify(ctx context.Context, node, method, path string, h http.Header) error {
	t := s.opts.Transport(node)
	if t == nil {
		return ErrUnknown
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	r := &http.Request{Method: method, URL: &url.URL{Scheme: "http", Host: Host, Path: path}, Header: h}
	res, err := t.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return err
	}
	return res.Body.Close()
}
