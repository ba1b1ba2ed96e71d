//go:build linux

package gateway

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestPool checks that an affinity cookie works at every gateway, and that requests fail over when
// a backend dies under load.
func TestPool(t *testing.T) {
	harness.Parallel(t)
	servers := map[string]*httptest.Server{}
	var backends, services strings.Builder
	for _, name := range []string{"red", "green", "blue"} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
		t.Cleanup(s.Close)
		servers[name] = s
		fmt.Fprintf(&backends, "  - {name: %s, url: %q}\n", name, s.URL)
		fmt.Fprintf(&services, "{id: %s}, ", name)
	}
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`
apis: [{name: colours, path: colours, backend: colours}]
backends:
%s  - {name: colours, type: Pool, pool: {services: [%s], sessionAffinity: {sessionId: {source: cookie, name: colour}}}}
`, &backends, &services)})
	// The cookie is for the service's name, which DNS answers with either region.
	client := func(jar http.CookieJar) (*http.Client, *atomic.Pointer[harness.Region]) {
		var at atomic.Pointer[harness.Region]
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", netip.AddrPortFrom(at.Load().Address, harness.HTTPPort).String())
		}
		return &http.Client{Jar: jar, Timeout: harness.StartTime, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}, &at
	}
	ask := func(h *http.Client) (string, error) {
		r, err := h.Get("http://contoso.gtm.test/colours")
		if err != nil {
			return "", err
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		if r.StatusCode != http.StatusOK {
			return "", fmt.Errorf("%s: %s", r.Status, text)
		}
		return string(text), err
	}

	jar, _ := cookiejar.New(nil)
	bound, at := client(jar)
	at.Store(c.Regions[0])
	hosttest.Eventually(t, harness.StartTime, "the pool answering", func() (bool, string) {
		_, err := ask(bound)
		return err == nil, fmt.Sprint(err)
	})
	mine, err := ask(bound)
	for i := range 20 {
		at.Store(c.Regions[i%2])
		got, e := ask(bound)
		if err != nil || e != nil || got != mine {
			t.Fatalf("request %d: got %q, %v; want %q again, as at the other gateway", i, got, e, mine)
		}
	}

	const clients, requests = 8, 200
	var all sync.WaitGroup
	slowest := make([]time.Duration, clients)
	half := make(chan struct{}, clients)
	for n := range clients {
		all.Go(func() {
			anybody, at := client(nil)
			for i := range requests {
				if i == requests/2 {
					half <- struct{}{}
				}
				at.Store(c.Regions[i%2])
				begin := time.Now()
				if got, err := ask(anybody); err != nil || servers[got] == nil {
					t.Errorf("while a backend dies: got %q, %v", got, err)
				}
				slowest[n] = max(slowest[n], time.Since(begin))
			}
		})
	}
	for range clients {
		<-half
	}
	servers[mine].Listener.Close()
	servers[mine].CloseClientConnections()
	all.Wait()
	t.Logf("the slowest of %d requests took %v", clients*requests, slices.Max(slowest))

	next, err := ask(bound)
	if err != nil || next == mine {
		t.Errorf("got %q, %v; want another backend than %q, which is gone", next, err, mine)
	}
	at.Store(c.Regions[0])
	if again, err := ask(bound); err != nil || again != next {
		t.Errorf("got %q, %v; want %q, which the client has changed to", again, err, next)
	}
}
