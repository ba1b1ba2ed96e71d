package backend_test

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/internal/testing/clocktest"
)

func TestBuildRefuses(t *testing.T) {
	good := func(name string) backend.Backend {
		return backend.Backend{Name: name, URL: &url.URL{Scheme: "http", Host: "192.0.2.1"}}
	}
	with := func(change func(*backend.Backend)) backend.Config {
		b := good("a")
		change(&b)
		return backend.Config{Backends: []backend.Backend{b}}
	}
	of := func(p backend.Pool) backend.Config {
		return backend.Config{Backends: []backend.Backend{good("a"), good("b")}, Pools: []backend.Pool{p}}
	}
	tests := []struct {
		config backend.Config
		want   string
	}{
		{with(func(b *backend.Backend) { b.Name = "" }), "the name must not be empty"},
		{backend.Config{Backends: []backend.Backend{good("a"), good("A")}}, `"A": the name must not be empty and must be unique`},
		{with(func(b *backend.Backend) { b.URL = nil }), "a URL is required"},
		{with(func(b *backend.Backend) { b.URL.Scheme = "ftp" }), `scheme must be http, https, tcp, tls or udp, got "ftp"`},
		{with(func(b *backend.Backend) { b.URL.Host = "x:99999" }), `port must be between 1 and 65535, got "99999"`},
		{with(func(b *backend.Backend) { b.URL.Host = "x.example" }), "no name resolver is configured"},
		{with(func(b *backend.Backend) { b.HTTPVersion = "3" }), `HTTP version must be 1, 2 or 2or1, got "3"`},
		{with(func(b *backend.Backend) { b.Proxy = &url.URL{Scheme: "https", Host: "192.0.2.3"} }), `proxy URL scheme must be http, got "https"`},
		{with(func(b *backend.Backend) { b.Breaker = &breaker.Rule{} }), "exactly one of them is needed"},
		{of(backend.Pool{Name: "p"}), "has 0 members, but must have between 1 and 30"},
		{of(backend.Pool{Name: "p", Members: []backend.Member{{Backend: "x"}}}), `member "x" is not a known backend`},
		{of(backend.Pool{Name: "p", Members: []backend.Member{{Backend: "a"}, {Backend: "A"}}}), `member "A" is listed twice`},
		{of(backend.Pool{Name: "p", Members: []backend.Member{{Backend: "a", Weight: 101}}}), "weight 101"},
		{of(backend.Pool{Name: "a", Members: []backend.Member{{Backend: "a"}}}), "must be unique"},
		{backend.Config{RetryBudget: 101}, "between 0 and 100 percent, got 101"},
	}
	b := start(t, backend.Options{})
	for _, test := range tests {
		if _, err := b.Build(test.config); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}

func TestRetryAfterForms(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		tests := []struct {
			field string
			want  time.Duration
		}{
			{"5", 5 * time.Second},
			{time.Now().Add(90 * time.Second).UTC().Format(http.TimeFormat), 90 * time.Second},
			{"0", time.Hour},
			{"-1", time.Hour},
			{"1.5", time.Hour},
			{"soon", time.Hour},
			{"", time.Hour},
			{"Mon, 01 Jan 1990 00:00:00 GMT", time.Hour},
			{"99999999", 24 * time.Hour},
		}
		for _, test := range tests {
			r := rule(1, time.Hour)
			r.AcceptRetryAfter = true
			f := newFarm(t, r, "a")
			f.answers["192.0.2.1"] = func(*http.Request) (*http.Response, error) {
				res := answer(503)
				res.Header.Set("Retry-After", test.field)
				return res, nil
			}
			target := find(t, build(t, start(t, f.options()), f.config), "a")
			calls(t, target, 1)
			_, err := ask(t, target, &backend.Call{})
			var open *backend.OpenError
			if !errors.As(err, &open) || open.Retry != test.want {
				t.Errorf("%q: got %v, want a wait of %v", test.field, err, test.want)
			}
		}
	})
}

func TestErrorMessages(t *testing.T) {
	inner := errors.New("x")
	tests := []struct {
		err  error
		want string
	}{
		{&backend.OpenError{Target: "p", Skipped: []backend.Skip{{Member: "a", Why: "open"}, {Member: "b", Why: "disabled"}}}, `backend "p" is not available: a is open; b is disabled`},
		{&backend.AttemptError{Backend: "a", Err: inner}, `calling backend "a": x`},
		{&backend.LocalError{Backend: "a", Err: inner}, `calling backend "a": the gateway is out of local resources: x`},
		{&backend.BodyError{Err: inner}, "reading the request body: x"},
	}
	for _, test := range tests {
		if got := test.err.Error(); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
		var open *backend.OpenError
		if !errors.As(test.err, &open) && !errors.Is(test.err, inner) {
			t.Errorf("%T does not unwrap", test.err)
		}
	}
}

// TestConnectErrorMessage checks that, with either HTTP client, the error of a
// failed connection names the address exactly once.
func TestConnectErrorMessage(t *testing.T) {
	for _, version := range []string{"1", "2"} {
		l, port := listen(t, "127.0.0.1")
		_ = l["127.0.0.1"].Close()
		one := single(t, "a", "http://127.0.0.1:"+port, nil)
		one.HTTPVersion = version
		target := find(t, build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{one}}), "a")
		_, err := ask(t, target, &backend.Call{})
		want := `calling backend "a": connecting to 127.0.0.1:` + port + ": "
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Count(err.Error(), "connecting") != 1 {
			t.Errorf("HTTP/%s: got %v, want it to begin with %q", version, err, want)
		}
	}
}
