package gateway

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
)

// TestRelayDoesNotResendAfterResponse checks that a relayed request is not repeated when
// the backend fails between the headers and the body of its response.
func TestRelayDoesNotResendAfterResponse(t *testing.T) {
	t.Parallel()
	var arrivals atomic.Int64
	p := newRelayPair(t, backend(t, says("off")), backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/crash" {
			arrivals.Add(1)
			w.Header().Set("Content-Length", "10")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}
	})), nil)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	get(t, client, p.url()) // leaves an idle connection between the gateways
	res, err := client.Get(p.url() + "/crash")
	if err == nil {
		_, err = io.ReadAll(res.Body)
		res.Body.Close()
	}
	if err == nil || arrivals.Load() != 1 {
		t.Errorf("got %d arrivals and error %v, want one arrival and an error", arrivals.Load(), err)
	}
}
