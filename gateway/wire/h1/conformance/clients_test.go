package conformance

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"meridian/gateway/backend"
	"meridian/gateway/wire/h1"
	"meridian/internal/testing/leaktest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(leaktest.Settled(m)) }

// clients returns the RoundTrippers under test. They wait up to expect for 100
// Continue.
func clients(expect time.Duration) map[string]func(backend.TransportOptions) http.RoundTripper {
	return map[string]func(backend.TransportOptions) http.RoundTripper{
		"standard": func(o backend.TransportOptions) http.RoundTripper {
			c := backend.NewTransport(o)
			c.ExpectContinueTimeout, c.MaxResponseHeaderBytes = expect, 64<<10
			return c
		},
		"h1": func(o backend.TransportOptions) http.RoundTripper {
			return h1.New(h1.Options{
				Dial: o.Dial, MaxIdle: o.MaxIdle, IdleTimeout: o.Idle,
				ResponseHeaderTimeout: o.Header, ExpectContinueTimeout: expect, MaxHeaderBytes: 64 << 10,
			})
		},
	}
}

// TestH1 tests the client of gateway/wire/h1 alone.
func TestH1(t *testing.T) {
	t.Parallel()
	conform(t, func(dial func(context.Context) (net.Conn, error), expect time.Duration) http.RoundTripper {
		return h1.New(h1.Options{Dial: dial, ExpectContinueTimeout: expect, ResponseHeaderTimeout: 3 * time.Second})
	})
}

// TestStandard tests the standard library's client alone.
func TestStandard(t *testing.T) {
	t.Parallel()
	conform(t, func(dial func(context.Context) (net.Conn, error), expect time.Duration) http.RoundTripper {
		return &http.Transport{
			DialContext:            func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
			DisableCompression:     true,
			MaxIdleConnsPerHost:    16,
			ExpectContinueTimeout:  expect,
			ResponseHeaderTimeout:  3 * time.Second,
			MaxResponseHeaderBytes: 64 << 10,
		}
	})
}

// TestBackend tests both clients through gateway/backend.
func TestBackend(t *testing.T) {
	t.Parallel()
	for name := range clients(0) {
		t.Run(name, func(t *testing.T) {
			conform(t, func(dial func(context.Context) (net.Conn, error), expect time.Duration) http.RoundTripper {
				return newWhole(t, dial, clients(expect)[name])
			})
		})
	}
}

// whole is a RoundTripper that sends requests through gateway/backend.
type whole struct {
	target *backend.Target

	mu    sync.Mutex
	under []http.RoundTripper
}

func newWhole(t *testing.T, dial func(context.Context) (net.Conn, error), client func(backend.TransportOptions) http.RoundTripper) *whole {
	t.Helper()
	w := &whole{}
	all, err := backend.New(backend.Options{
		Logger: slog.New(slog.DiscardHandler),
		Dial:   func(ctx context.Context, _ string, _ netip.AddrPort) (net.Conn, error) { return dial(ctx) },
		Transport: func(o backend.TransportOptions) http.RoundTripper {
			c := client(o)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.under = append(w.under, c)
			return c
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := all.Shutdown(ctx); err != nil {
			t.Error(err)
		}
	})
	one := backend.Backend{Name: "a", URL: &url.URL{Scheme: "http", Host: "192.0.2.1"}}
	one.Timeouts.Header = 3 * time.Second
	set, err := all.Build(backend.Config{Backends: []backend.Backend{one}})
	if err != nil {
		t.Fatal(err)
	}
	w.target, _ = set.Find("a")
	return w
}

// isStandard reports whether the client in use is that of the standard library.
func isStandard(client http.RoundTripper) bool {
	if w, ok := client.(*whole); ok {
		w.mu.Lock()
		defer w.mu.Unlock()
		client = w.under[0]
	}
	_, ok := client.(*http.Transport)
	return ok
}

// RoundTrip implements http.RoundTripper. It returns the transport's own error.
func (w *whole) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Host == "" {
		r = r.Clone(r.Context())
		r.Host = r.URL.Host
	}
	res, err := w.target.Do(r, &backend.Call{})
	if failed, ok := errors.AsType[*backend.AttemptError](err); ok {
		return nil, failed.Err
	}
	return res, err
}

// CloseIdleConnections closes the idle connections of all transports created so far.
func (w *whole) CloseIdleConnections() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, one := range w.under {
		one.(interface{ CloseIdleConnections() }).CloseIdleConnections()
	}
}
