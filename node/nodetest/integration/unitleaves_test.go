package integration

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
)

// TestUnitLeaves stops one of a location's two gateways while a client keeps using it. It must
// leave DNS at least one TTL before it closes, and no request may fail until then.
func TestUnitLeaves(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	unit := &member{name: "us-2", location: "westus2", display: "West US 2"}
	c := startRegions(t, ownGateways, withGateways([]*member{
		{name: "us-1", location: "westus2", display: "West US 2"},
		unit,
		{name: "eu-1", location: "westeurope", display: "West Europe"},
	}))
	c.awaitGateways(t)
	c.awaitNoSuspects(t)
	visits, served := make(chan visitResults, 1), make(chan struct{})
	go func() {
		visits <- visitUntilClosed("http://"+unit.Serve.Edge.GatewayAddrs()[0].String()+"/page", served)
	}()
	<-served
	watched := make(chan struct{})
	var nameServers sync.WaitGroup
	last := make([]time.Time, len(c.list))
	for i, r := range c.list {
		to := r.DNSAddrs()[0]
		nameServers.Go(func() {
			for {
				asked := time.Now()
				if m, err := exchange(to, "contoso-westus2-01.direct.gtm.test.", 1); err == nil && strings.Contains(formatReply(m), "127.0.1.2") {
					last[i] = asked
				}
				select {
				case <-watched:
					return
				default:
				}
			}
		})
	}
	leaves := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := unit.Shutdown(ctx); err != nil {
		t.Errorf("shutdown: %v", err)
	}
	close(watched)
	nameServers.Wait()
	v := <-visits
	for i, r := range c.list {
		if left := v.closed.Sub(last[i]); left < time.Second {
			t.Errorf("%s answered it until %v before it closed, want its TTL of 1 s at least", r.name, left)
		}
	}
	if len(v.failed) > 0 || v.by["us-2"] == 0 || v.by["us-1"]+v.by["eu-1"] == 0 {
		t.Errorf("got %v from a unit that leaves, want answers of its own and then of others, and no failure: %v", v.by, v.failed)
	}
	t.Logf("it closed after %v: %v", v.closed.Sub(leaves), v.by)
}

// visitResults records the responses that a client got.
type visitResults struct {
	by     map[string]int // answers by backend
	failed []string
	closed time.Time // when the first connection was refused
}

// visitUntilClosed sends requests, each on a connection of its own, until it is
// refused one. served is closed after the first.
func visitUntilClosed(url string, served chan<- struct{}) visitResults {
	first := sync.OnceFunc(func() { close(served) })
	defer first()
	v := visitResults{by: map[string]int{}}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	for {
		q, err := http.NewRequest(http.MethodGet, url, http.NoBody)
		if err != nil {
			v.failed = append(v.failed, err.Error())
			return v
		}
		q.Host = "contoso.gtm.test"
		v.closed = time.Now()
		resp, err := client.Do(q)
		if err != nil {
			if c, open := net.Dial("tcp", q.URL.Host); open == nil { // else it was closing just then
				_ = c.Close()
				v.failed = append(v.failed, err.Error())
			}
			return v
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK {
			v.failed = append(v.failed, fmt.Sprintf("%s %q %v", resp.Status, body, err))
			continue
		}
		v.by[string(body)]++
		first()
	}
}
