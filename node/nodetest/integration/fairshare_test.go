package integration

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// TestOneServiceCannotUseAllConnections holds requests open, and counts those that reach the backend.
func TestOneServiceCannotUseAllConnections(t *testing.T) {
	t.Parallel()
	const requests = 36 // of 40 connections
	admitted := make(chan bool, 2*requests)
	back := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/poll" {
			admitted <- true
			<-t.Context().Done()
		}
	}))
	t.Cleanup(back.Close)
	s := startGatewayNode(t, newNodeDir(t, head+`
locations: [{name: West US 2, primary: true}]
profiles: [{name: busy, trafficRoutingMethod: Performance, endpoints: [{name: us, location: West US 2}]}]
apis: [{name: api, path: /, serviceUrl: "`+back.URL+`"}]
`), allowLoopback+", limits: {maxConnections: 40}", nil)
	post := func(host, path string) {
		url := "http://" + s.Serve.Edge.GatewayAddrs()[0].String() + path
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, url, http.NoBody)
		r.Host = host
		if response, err := s.client.Do(r); err == nil {
			_ = response.Body.Close()
		}
	}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	post("contoso.gtm.test", "/")
	got := 0
	for range requests {
		clients.Go(func() {
			post("busy.gtm.test", "/poll")
			admitted <- false
		})
		if <-admitted {
			got++
		}
	}
	if got < requests/2 || got == requests {
		t.Errorf("admitted %d of %d requests; want at least half, but not all", got, requests)
	}
}
