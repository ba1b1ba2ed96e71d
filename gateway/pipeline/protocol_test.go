package pipeline

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

// TestProtocols: an API is found over its protocols alone, and neither another
// API nor the default backend takes a request over one that is not among them.
// What is explained is what happens.
func TestProtocols(t *testing.T) {
	s := newStage(t)
	arrival := Arrival{ID: "r-1", Client: netip.MustParseAddr("203.0.113.7")}
	s.Pipeline.o.Arrival = func(context.Context) Arrival { return arrival }
	s.backend("one", says(200, "one"), nil)
	s.config.Default = "one"
	handled := scoped(t, `<policies><on-error><set-header name="X-Api"><value>@(context.Api.Id + " " + string.Join(",", context.Api.Protocols) + " " + (context.Operation == null))</value></set-header></on-error></policies>`)
	get := []Operation{{Name: "get", Method: "*", URLTemplate: "/*", Program: handled}}
	s.config.APIs = []API{
		{Name: "all", Path: "/", Backend: "one"},
		{Name: "secure", Path: "/secure", Backend: "one", Protocols: []string{"https"}},
		{Name: "plain", Path: "/plain", Backend: "one", Protocols: []string{"http", "ws"}},
		{Name: "socket", Path: "/socket", Backend: "one", Protocols: []string{"wss"}},
		{Name: "handled", Path: "/handled", Backend: "one", Protocols: []string{"https", "wss"}, Program: handled, Operations: get},
	}
	s.apply()
	for _, test := range []struct {
		scheme, upgrade, path string
		why                   string // "": it is served
	}{
		{"http", "", "/", ""},
		{"https", "websocket", "/", ""},
		{"https", "", "/secure", ""},
		{"http", "", "/secure", "https, not http"},
		{"https", "websocket", "/secure", "https, not wss"},
		{"http", "", "/plain", ""},
		{"http", "WebSocket", "/plain", ""},
		{"https", "", "/plain", "http, ws, not https"},
		{"https", "websocket", "/socket", ""},
		{"https", "", "/socket", "wss, not https"},
		{"http", "websocket", "/socket", "wss, not ws"},
		{"https", "", "/handled/7", ""},
		{"http", "", "/handled/7", "https, wss, not http"},
	} {
		arrival.Scheme = test.scheme
		ask := func() *http.Request {
			r := httptest.NewRequest("GET", "http://x.test"+test.path, nil)
			if r.RequestURI = ""; test.upgrade != "" {
				r.Header.Set("Upgrade", test.upgrade)
			}
			return r
		}
		before := len(s.asked())
		status, reason, api := s.answer(ask())
		e := s.Explain(t.Context(), ask(), arrival)
		if test.why == "" {
			if status != 200 || len(s.asked()) != before+1 || e.Status != 0 {
				t.Errorf("%+v: got %d %s, explained as %d %s; want it served", test, status, reason, e.Status, e.Message)
			}
			continue
		}
		if status != 404 || reason != ReasonProtocol || len(s.asked()) != before {
			t.Errorf("%+v: got %d %q and %d calls of the backend; want 404 %s and none", test, status, reason, len(s.asked())-before, ReasonProtocol)
		}
		if want := map[bool]string{true: "handled https,wss True"}[strings.HasPrefix(test.path, "/handled")]; api != want {
			t.Errorf("%+v: got %q of on-error; want %q", test, api, want)
		}
		if e.Status != 404 || e.Reason != ReasonProtocol || !strings.HasSuffix(e.Message, test.why) || e.API != strings.Split(test.path, "/")[1] {
			t.Errorf("%+v: got %d %s %q of API %q explained", test, e.Status, e.Reason, e.Message, e.API)
		}
	}
}

// answer serves a request, and returns what it was answered with and why.
func (s *stage) answer(r *http.Request) (status int, reason, api string) {
	resp, err := s.RoundTrip(r)
	if err != nil {
		var no *refusal
		if !errors.As(err, &no) {
			s.t.Fatal(err)
		}
		return no.status, no.reason, ""
	}
	_ = resp.Body.Close()
	return resp.StatusCode, resp.Header.Get(headerReason), resp.Header.Get("X-Api")
}
