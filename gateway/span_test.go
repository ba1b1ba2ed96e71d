package gateway

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/pipeline"
	"meridian/gateway/policy/limit"
)

const (
	clientParent  = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	gatewayParent = "00-0af7651916cd43dd8448eb211c80319c-00f067aa0ba902b7-01"
)

// countingTracer gives every span the context gatewayParent.
type countingTracer struct{ started, ended atomic.Int32 }

func (c *countingTracer) Start(http.Header, time.Time) (string, func(string, bool, map[string]any)) {
	c.started.Add(1)
	return gatewayParent, func(string, bool, map[string]any) { c.ended.Add(1) }
}

func requestWith(t *testing.T, target string, header ...string) *http.Request {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, target, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	return req
}

// TestSpans checks which requests get spans, and the trace context that their backend receives.
func TestSpans(t *testing.T) {
	var tracer countingTracer
	local := backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("Traceparent"), " ", r.Header.Get("Tracestate"))
	}))
	p := newRelayPair(t, local, local, func(off, on *Options) {
		off.Tracer, on.Tracer = &tracer, &tracer
		off.IsHealthCheck = func(r *http.Request) bool { return r.Header["Meridian-Signature"] != nil }
	})
	traced := func(more ...string) []string { return append(more, "Traceparent", clientParent, "Tracestate", "a=1") }
	const replaced, kept = gatewayParent + " a=1", clientParent + " a=1"
	for _, tt := range []struct {
		path   string
		header []string
		spans  int32 // for each gateway
		want   string
	}{
		{"/", traced(), 1, replaced},
		{"/", []string{"Traceparent", "invalid", "Tracestate", "a=1"}, 1, gatewayParent + " "},
		{"/", traced("Authorization", "AWS4-HMAC-SHA256 SignedHeaders=host, Signature=1"), 1, replaced},
		{"/", traced("Authorization", "AWS4-HMAC-SHA256 SignedHeaders=host;traceparent, Signature=1"), 1, kept},
		{"/?X-Amz-SignedHeaders=host%3Btraceparent", traced(), 1, kept},
		{"/", traced("Signature-Input", `sig=("@method" "traceparent")`), 1, kept},
		{"/", []string{"Meridian-Signature", "1"}, 0, " "},
		{StatusPath, nil, 0, "Service Operational\n"},
	} {
		for relays, route := range []Route{{}, p.away} {
			p.route.set(route)
			_, got := do(t, h1(t), requestWith(t, p.url()+tt.path, tt.header...))
			eventually(t, "the spans end", func() bool { return tracer.ended.Load() == tracer.started.Load() })
			tracer.ended.Store(0)
			if spans, want := tracer.started.Swap(0), tt.spans*int32(1+relays); got != tt.want || spans != want {
				t.Errorf("%s %v, %d relays: got %q and %d spans, want %q and %d", tt.path, tt.header, relays, got, spans, tt.want, want)
			}
		}
	}
}

// TestErrorsHaveRequestID checks that the gateway's errors have the ID in the access log, and that a backend's
// errors are unchanged.
func TestErrorsHaveRequestID(t *testing.T) {
	app := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(app.Close)
	apis, err := pipeline.New(pipeline.Options{Limiter: limit.New(limit.Options{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { apis.Shutdown(t.Context()) })
	api := pipeline.API{Name: "app", Path: "/app", URL: &url.URL{Scheme: "http", Host: app.Listener.Addr().String()}}
	if err := apis.Apply(pipeline.Config{APIs: []pipeline.API{api}}); err != nil {
		t.Fatal(err)
	}
	var log logged
	p := newRelayPair(t, apis, apis, func(off, _ *Options) { off.AccessLog = &log })
	sent := 0
	for _, tt := range []struct {
		path, host, id string
		generated      bool
	}{
		{path: "/app"},
		{path: "/unknown", generated: true},
		{path: "/unknown", id: "mine-1", generated: true},
		{path: "/unknown", id: "{a b}" + strings.Repeat("x", 1000), generated: true},
		{path: "/app", host: "a:b:c", generated: true}, // refused by the first step
	} {
		for _, route := range []Route{{}, p.away} {
			p.route.set(route)
			req := requestWith(t, p.url()+tt.path)
			if req.Host = tt.host; tt.id != "" {
				req.Header.Set("X-Request-Id", tt.id)
			}
			res, _ := do(t, h1(t), req)
			sent++
			eventually(t, "it is logged", func() bool { return len(log.lines(t)) == sent })
			var want any = ""
			if tt.generated {
				want = log.lines(t)[sent-1]["request_id"]
			}
			if got := strings.Join(res.Header["X-Request-Id"], ","); got != want || res.StatusCode < http.StatusBadRequest {
				t.Errorf("%.40v: got status %d with the ID %q, want an error with %q", tt, res.StatusCode, got, want)
			}
		}
	}
}
