//go:build linux

package e2e

import (
	"context"
	"math"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"meridian/e2e/harness"
)

// TestLateClients checks that the reported duration of traffic to a disabled location is accurate to a
// second, and that networks that ignore the TTL are listed.
func TestLateClients(t *testing.T) {
	harness.Parallel(t)
	const clients, last = 100, 12500 * time.Millisecond
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1})
	off := c.Regions[0]
	off.AwaitApplied(t, off.MustSetDisabled(t, off.ID, true), len(c.Regions))
	begin := time.Now()
	ages := make([]time.Duration, clients)
	var all sync.WaitGroup
	for i := range ages {
		after := time.Duration(math.Pow(float64(i+1)/clients, 3) * float64(last)) // most leave early
		network := netip.MustParseAddr("127.0.77.1")
		if after > 10*time.Second {
			network = netip.MustParseAddr("127.0.88.1")
		}
		all.Go(func() {
			<-time.After(time.Until(begin.Add(after)))
			from := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(network, 0))}
			h := http.Client{
				Timeout: harness.StartTime, Transport: &http.Transport{DisableKeepAlives: true, DialContext: from.DialContext},
			}
			ages[i] = time.Since(begin)
			req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, off.URL(), nil)
			if err != nil {
				t.Error(err)
				return
			}
			req.Host = "contoso.gtm.test"
			resp, err := h.Do(req)
			if err != nil {
				t.Errorf("a client %v after the location was disabled: %v", after, err)
				return
			}
			_ = resp.Body.Close()
		})
	}
	all.Wait()
	l, err := c.Regions[1].API.Location(t.Context(), off.ID)
	if err != nil || l.Arrivals == nil || l.Arrivals.T50 == nil {
		t.Fatalf("got %+v, %v; want arrivals", l.Arrivals, err)
	}
	slices.Sort(ages)
	for _, q := range []struct {
		share float64
		got   *float64
	}{{0.5, l.Arrivals.T50}, {0.95, l.Arrivals.T95}, {0.99, l.Arrivals.T99}} {
		want := ages[int(q.share*clients)-1].Seconds()
		if math.Abs(*q.got-want) > 1 {
			t.Errorf("%.0f %% of the late clients: got %.1f s, want %.1f s within a second", 100*q.share, *q.got, want)
		}
	}
	if l.Arrivals.PastTTL != 1 || !slices.Equal(l.Arrivals.PastFrom, []string{"127.0.88.0/24"}) {
		t.Errorf("got %d networks that ignore the TTL, %v; want 127.0.88.0/24", l.Arrivals.PastTTL, l.Arrivals.PastFrom)
	}
}
