//go:build linux

package dns

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"sync"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestExploration has API clients in Berkeley start at West US 2, which is nearer,
// and move to West Europe, which is faster. Clients in Berlin, for whom West Europe is
// both, stay there. Each step continues from the state that the one before it left.
func TestExploration(t *testing.T) {
	harness.Parallel(t)
	c := startDelayedCluster(t, harness.NewInternet(t), "", "explorationPercent: 50")
	for _, address := range []string{inBerkeley, inBerlin, inSeattle, inSaltLakeCity, inTokyo, trustedProxy} {
		c.clients.IP(t, "address add %s dev lo", address)
	}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"links are delayed", c.linksAreDelayed},
		{"clients start at the nearest region", c.clientsStartNearby},
		{"a disabled region is not explored", c.disabledIsNotExplored},
		{"clients move to the fastest region", c.clientsMove},
		{"commands show the move", c.commandsShowMove},
		{"proxies are not measured", c.proxiesAreNotMeasured},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
	c.tableSurvives(t) // not a subtest, because the nodes that it starts belong to this test
}

// linksAreDelayed times TCP handshakes, independently of the gateways' measurements.
func (c *delayedCluster) linksAreDelayed(t *testing.T) {
	for _, r := range c.Regions {
		hosttest.Eventually(t, harness.StartTime, fmt.Sprintf("a handshake of about %v with %s", c.roundTrip(r), r.ID), func() (bool, string) {
			begin := time.Now()
			conn, err := c.dial(t.Context(), inBerkeley, httpsAddress(r))
			if err != nil {
				return false, err.Error()
			}
			took := time.Since(begin)
			conn.Close()
			return c.matchesDelay(r, took), took.String()
		})
	}
}

func (c *delayedCluster) clientsStartNearby(t *testing.T) {
	c.wantOnlySentTo(t, inBerkeley, c.slow)
	c.wantOnlySentTo(t, inBerlin, c.fast)
	out := harness.ExitsWith(t, 0, c.slow.Address.String(), c.fast.Server(), "resolve", "contoso", "--client",
		inBerkeley, "--explain")
	checkOutput(t, out, []string{`westus2 +[\d.]+ ms +estimated from distance\n +westeurope +[\d.]+ ms +estimated from distance`}, []string{`measured:`})
}

// disabledIsNotExplored disables West Europe while Berkeley explores it. The clients
// connect only to West US 2, so the exploration does not end.
func (c *delayedCluster) disabledIsNotExplored(t *testing.T) {
	burst(t, func(int) error { return c.request(t.Context(), inBerkeley, httpsAddress(c.slow), nil) })
	for _, r := range c.Regions {
		hosttest.Eventually(t, learnTime, r.Name+" exploring West Europe", func() (bool, string) {
			return sampleAnswers(t, r, inBerkeley, c.fast) > 0, fmt.Sprintf("%+v", learnedEntry(t, r, inBerkeley, "network"))
		})
	}
	c.slow.AwaitApplied(t, c.slow.MustSetDisabled(t, c.fast.ID, true), len(c.Regions))
	c.wantOnlySentTo(t, inBerkeley, c.slow)
	for _, r := range c.Regions {
		hosttest.Eventually(t, learnTime, r.Name+" ending the exploration", func() (bool, string) {
			e := learnedEntry(t, r, inBerkeley, "network")
			return e.Routed == c.slow.ID && e.Explore == "", fmt.Sprintf("%+v", e)
		})
	}
	c.wantOnlySentTo(t, inBerkeley, c.slow)
	c.slow.AwaitApplied(t, c.slow.MustSetDisabled(t, c.fast.ID, false), len(c.Regions))
	c.AwaitHealthy(t)
}

// clientsMove lets the clients follow DNS until both networks have measured both
// regions and no longer explore.
func (c *delayedCluster) clientsMove(t *testing.T) {
	networks := []string{inBerkeley, inBerlin}
	hosttest.Eventually(t, learnTime, "both networks settling at West Europe", func() (bool, string) {
		burst(t, func(i int) error { return c.resolveAndRequest(t.Context(), networks[i%2], c.Regions[i/2%2]) })
		for _, r := range c.Regions {
			if e := learnedEntry(t, r, inBerlin, "network"); e.Routed == c.slow.ID {
				t.Fatalf("%s has moved Berlin to the slower region: %+v", r.Name, e)
			}
		}
		for _, client := range networks {
			if ok, seen := c.settledAt(t, client, "network", c.fast); !ok {
				return false, seen
			}
		}
		return true, ""
	})
	for _, r := range c.Regions {
		for _, client := range networks {
			c.wantMeasuredDelays(t, learnedEntry(t, r, client, "network"))
		}
	}
	c.wantOnlySentTo(t, inSeattle, c.slow) // Berkeley does not move other networks
}

func (c *delayedCluster) commandsShowMove(t *testing.T) {
	berkeley, berlin := regexp.QuoteMeta(networkOf(inBerkeley)), regexp.QuoteMeta(networkOf(inBerlin))
	measured := ` +[\d.]+ ms +measured: \d+ samples from the client's network ` + berkeley
	out := harness.ExitsWith(t, 0, c.fast.Address.String(), c.slow.Server(), "resolve", "contoso", "--client",
		inBerkeley, "--explain")
	checkOutput(t, out, []string{`westeurope` + measured + `\n +westus2` + measured}, []string{`estimated from distance`})

	out = harness.ExitsWith(t, 0, "geo.learn is apply", c.slow.Server(), "latency")
	checkOutput(t, out, []string{`^` + berkeley + ` \(US\) .* westus2 +westeurope .* yes$`}, []string{berlin})
	out = harness.ExitsWith(t, 0, networkOf(inBerkeley), c.fast.Server(), "latency", inBerkeley)
	checkOutput(t, out, []string{`westeurope .* routed \(learned\)$`, `westus2 .* default$`}, nil)
	out = harness.ExitsWith(t, 0, networkOf(inBerlin), c.fast.Server(), "latency", inBerlin)
	checkOutput(t, out, []string{`westeurope .* routed \(default\)$`}, nil)
}

func (c *delayedCluster) proxiesAreNotMeasured(t *testing.T) {
	headers := []http.Header{nil, {"X-Forwarded-For": {inLosAngeles}}}
	burst(t, func(i int) error { return c.request(t.Context(), trustedProxy, httpsAddress(c.fast), headers[i%2]) })
	c.measure(t, inSeattle, c.fast) // any earlier sample of this gateway is now in the table
	for _, address := range []string{trustedProxy, inLosAngeles} {
		if e := learnedEntry(t, c.fast, address, "network"); e.Client != "" {
			t.Errorf("got %+v, want no entry for a proxy or its client", e)
		}
	}
}

// tableSurvives kills the learner, and later the node that took over.
func (c *delayedCluster) tableSurvives(t *testing.T) {
	t.Helper()
	summary, err := c.slow.API.Latency(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	learner, survivor := c.slow, c.fast
	if summary.Learner != learner.Name {
		learner, survivor = survivor, learner
	}
	learner.Kill()
	c.measure(t, inTokyo, survivor)
	if e := learnedEntry(t, survivor, inBerkeley, "network"); e.Routed != c.fast.ID {
		t.Errorf("after the loss of the learner: got %+v, want it routed to %s", e, c.fast.ID)
	}

	// A table is saved just after it is put into service, and before the next one is.
	c.measure(t, inSaltLakeCity, survivor)
	survivor.Kill()
	c.startAll(t)
	c.wantOnlySentTo(t, inBerkeley, c.fast)
	c.wantMeasuredDelays(t, learnedEntry(t, learner, inBerkeley, "network"))
	hosttest.Eventually(t, learnTime, "the former learner getting the newer table", func() (bool, string) {
		return learnedEntry(t, learner, inTokyo, "network").Client != "", "no entry for " + inTokyo
	})
}

// measure sends requests from a new network to a region, and waits until the network
// is in that region's table.
func (c *delayedCluster) measure(t *testing.T, client string, r *harness.Region) {
	t.Helper()
	burst(t, func(int) error { return c.request(t.Context(), client, httpsAddress(r), nil) })
	hosttest.Eventually(t, learnTime, r.Name+" having an entry for "+client, func() (bool, string) {
		return learnedEntry(t, r, client, "network").Client != "", "no entry"
	})
}

// burstSize is the number of clients that are active at the same time.
const burstSize = 12

// burst runs burstSize clients concurrently, and fails the test if one of them fails.
func burst(t *testing.T, client func(i int) error) {
	t.Helper()
	var clients sync.WaitGroup
	errs := make([]error, burstSize)
	for i := range errs {
		clients.Go(func() { errs[i] = client(i) })
	}
	clients.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// resolveAndRequest queries a region's name server with the client's subnet, and sends
// a request to the address in the answer.
func (c *delayedCluster) resolveAndRequest(ctx context.Context, client string, nameServer *harness.Region) error {
	var got harness.Reply
	var err error
	failed := c.clients.Visit(func() { got, err = harness.Ask(nameServer.At(), subnetQuery(client)) })
	if err := errors.Join(failed, err); err != nil {
		return fmt.Errorf("querying %s: %w", nameServer.Name, err)
	}
	for _, r := range c.Regions {
		if sendsTo(got, r) {
			return c.request(ctx, client, httpsAddress(r), nil)
		}
	}
	return fmt.Errorf("got %s, want the address of one gateway", got.Text)
}

// request sends one request from a client's address, over a new connection.
func (c *delayedCluster) request(ctx context.Context, client string, to netip.AddrPort, header http.Header) error {
	ctx, cancel := context.WithTimeout(ctx, harness.StartTime)
	defer cancel()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(c.certificate)
	transport := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dial(ctx, client, to) },
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+serviceHost+"/orders", nil)
	if err != nil {
		return err
	}
	if header != nil {
		req.Header = header
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("request from %s to %s: %w", client, to, err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("request from %s to %s: got %s, want 200", client, to, res.Status)
	}
	return nil
}

// dial connects from a client's address.
func (c *delayedCluster) dial(ctx context.Context, client string, to netip.AddrPort) (conn net.Conn, err error) {
	dialer := &net.Dialer{Timeout: harness.StartTime, LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	failed := c.clients.Visit(func() { conn, err = dialer.DialContext(ctx, "tcp", to.String()) })
	return conn, errors.Join(failed, err)
}
