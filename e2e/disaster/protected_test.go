//go:build linux

package disaster

import (
	"context"
	"crypto/rand"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// protectedPath needs a subscription key, but is open in the plan that init wrote.
const protectedPath = "/private"

// protect adds the protected API, which the HTTP clients then call with a key. Until the test
// ends, it also checks that no gateway serves that API without one, even if it is not in DNS.
func (c *cluster) protect(t *testing.T) {
	c.editPlan(t, "added-first")
	key := rand.Text()
	hosttest.Write(t, c.dir, "key", key)
	c.nodes[0].run(t, "subscription", "create", "clients", "--api", "private", "--key-file", c.dir+"/key")
	c.path = protectedPath + "/orders?subscription-key=" + key
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, n := range c.nodes {
		running.Go(func() { c.callWithoutKey(t, n) })
	}
}

func (c *cluster) callWithoutKey(t *testing.T, n *node) {
	u := c.newUser(n.region, reconnecting)
	client := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{
		TLSClientConfig: u.tlsConfig(), DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return c.dial(ctx, "tcp", n.region.client, net.JoinHostPort(n.address, "443"))
		},
	}}
	statuses := map[int]int{}
	every(t.Context(), watchInterval, func() {
		if response, err := client.Get(u.url("http") + protectedPath + "/orders"); err == nil {
			response.Body.Close()
			if statuses[response.StatusCode]++; response.StatusCode == http.StatusOK {
				t.Errorf("%s served the protected API without a key at %s", n.address, time.Now().Format(time.StampMilli))
			}
		}
	})
	if statuses[http.StatusUnauthorized] == 0 {
		t.Errorf("requests to %s without a key: got statuses %v, want some 401", n.address, statuses)
	}
}
