package integration

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// TestSharesFollowTheEdition holds requests of one service open, and counts those that reach its backend.
func TestSharesFollowTheEdition(t *testing.T) {
	t.Parallel()
	const requests = 36 // of 40 connections
	for edition, wantAll := range map[string]bool{"1": true, "2": false} {
		t.Run(edition, func(t *testing.T) {
			admitted := make(chan bool, 2*requests)
			back := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/poll" {
					admitted <- true
					<-t.Context().Done()
				}
			}))
			t.Cleanup(back.Close)
			s := startGatewayNode(t, newNodeDir(t, head+`edition: `+edition+`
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
			if got < requests/2 || (got == requests) != wantAll {
				t.Errorf("admitted %d of %d requests; want all: %t", got, requests, wantAll)
			}
		})
	}
}
