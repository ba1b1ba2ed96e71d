package admin_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
)

// FuzzRequest takes a request as it comes from the wire. Whatever it is, no
// source and no step panics, and the answer is JSON, an event stream or
// metrics, an error always a problem document.
func FuzzRequest(f *testing.F) {
	for _, seed := range []string{
		"GET /v1/resolve?name=contoso&client=203.0.113.7/24&type=AAAA&explain=true HTTP/1.1\r\nHost: localhost\r\n\r\n",
		"POST /v1/health/shop%2Fus/probe HTTP/1.1\r\nHost: [::1]:8053\r\nContent-Length: 0\r\n\r\n",
		"GET /v1/events?limit=2 HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\nLast-Event-ID: r1-1\r\n\r\n",
		"GET /v1/geo?address=::1 HTTP/1.0\r\nHost: localhost\r\n\r\n",
		"GET /v1/profiles/shop HTTP/1.1\r\nHost: localhost\r\nAccept: application/cbor;q=1\r\n\r\n",
		"GET /v1/health?profile=a&verdict=up&limit=10 HTTP/1.1\r\nHost: localhost\r\n\r\n",
		"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n",
		"OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n",
	} {
		f.Add([]byte(seed))
	}
	log := admin.NewEventLog("r1", 4)
	log.Append(api.Event{Kind: "one"})
	h, err := admin.NewHandler(sources(&fakeNode{}, log))
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(wire)))
		if err != nil {
			return
		}
		for _, remote := range []string{"127.0.0.1", "192.0.2.1"} {
			beyond := remote != "127.0.0.1"
			w := httptest.NewRecorder()
			asked := admin.WithCaller(r, remote, beyond)
			h.ServeHTTP(w, asked)
			checkAnswered(t, w.Result(), w.Body.Bytes())
			if beyond && w.Code < 400 && !admin.Monitors(r) && !admin.Public(asked) {
				t.Errorf("got %d %q, want that nobody unknown is answered", w.Code, w.Body)
			}
		}
	})
}

func checkAnswered(t *testing.T, resp *http.Response, body []byte) {
	t.Helper()
	kind := resp.Header.Get("Content-Type")
	if resp.StatusCode >= 400 && resp.StatusCode != http.StatusServiceUnavailable || kind == "application/problem+json" {
		var got api.Fault
		if err := json.Unmarshal(body, &got); err != nil || got.Status != resp.StatusCode || got.Code == "" || got.Code == api.Internal {
			t.Errorf("got %d %s %q, want a problem document that is not our fault", resp.StatusCode, kind, body)
		}
		return
	}
	if kind == "application/json" && len(body) > 0 && !json.Valid(body) {
		t.Errorf("got %q, want JSON", body)
	}
}
