//go:build !race

package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"meridian/routing"
)

// TestAllocationsPerRequest limits the allocations of the server and the handler together. The
// client and the backend allocate nothing.
func TestAllocationsPerRequest(t *testing.T) {
	var body strings.Reader
	res := &http.Response{
		StatusCode: http.StatusOK, ContentLength: 1, Header: http.Header{"Content-Length": {"1"}}, Body: io.NopCloser(&body),
	}
	shop := func(string) (routing.ProfileName, bool) { return "shop", false }
	g := start(t, Options{Router: routeFunc(here), ProfileOf: shop, Local: roundTrip(func(r *http.Request) (*http.Response, error) {
		body.Reset("!")
		_, err := io.Copy(io.Discard, r.Body)
		return res, err
	})})
	for text, want := range map[string]float64{
		"GET /orders HTTP/1.1\r\nHost: x\r\nUser-Agent: test\r\nAccept: */*\r\n\r\n":         11,
		"PUT /orders HTTP/1.1\r\nHost: x\r\nUser-Agent: test\r\nContent-Length: 2\r\n\r\n{}": 16,
	} {
		c, request, response := dial(t, g), []byte(text), make([]byte, 1024)
		got := testing.AllocsPerRun(500, func() {
			_, _ = c.Write(request)
			if n, err := c.Read(response); err != nil || response[n-1] != '!' {
				t.Fatalf("got %q and %v, want a complete response", response[:n], err)
			}
		})
		if t.Logf("%.3s: %v allocations", text, got); got > want {
			t.Errorf("%.3s: got %v allocations, want at most %v", text, got, want)
		}
	}
}
