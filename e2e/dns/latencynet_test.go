//go:build linux

package dns

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// Round-trip times from all clients to the two regions. Both are physically possible
// from the US west coast and from Germany, because Meridian does not explore a
// location that is too far away to be faster.
const (
	slowRoundTrip = 220 * time.Millisecond // West US 2
	fastRoundTrip = 100 * time.Millisecond // West Europe

	// A measured time may be this much shorter or longer than the link's delay.
	// wirefilter counts in whole milliseconds, and a busy machine adds to the delay.
	toleranceBelow = 3 * time.Millisecond
	toleranceAbove = 40 * time.Millisecond
)

// learnTime is how long learning something may take on a busy machine.
const learnTime = 2 * time.Minute

const (
	serviceHost = "contoso.gtm.test"
	httpsPort   = 443
)

// Addresses of real networks, so that the built-in table places them. They exist only
// in the namespaces of a test, which have no link to the host.
const (
	inBerkeley     = "128.32.1.10"
	inSeattle      = "128.95.1.10"
	inLosAngeles   = "128.97.1.10"
	inSanDiego     = "132.239.1.10"
	inSaltLakeCity = "155.98.1.10"
	inBerlin       = "141.20.1.10"
	inTokyo        = "133.11.1.10"
	trustedProxy   = "171.64.1.10"
)

// delayedCluster is two regions whose clients reach them over delayed links. For
// clients in the western US, the nearer region is the slower one.
//
//	         ┌─ 220 ms ─ West US 2 ───┐
//	clients ─┤                        ├─ router ─ backend
//	         └─ 100 ms ─ West Europe ─┘
type delayedCluster struct {
	*harness.Cluster
	slow, fast  *harness.Region
	clients     hosttest.Namespace
	certificate []byte // of both gateways, in PEM form
}

// startDelayedCluster starts the regions on a network, with HTTPS gateways and
// geo.learn: apply. geo holds further keys of that section. An empty backend means
// the default one.
func startDelayedCluster(t *testing.T, net *harness.Internet, backend, geo string) *delayedCluster {
	t.Helper()
	c := &delayedCluster{clients: hosttest.NewNamespace(t)}
	c.Cluster = harness.NewCluster(t, harness.ClusterOptions{
		Regions: 2, Net: net, Backend: backend, TTL: 1,
		Tolerated: 9, // a slow probe on a busy machine must not move any client
		Extra:     "geo: {learn: apply, learnInterval: 1s, " + geo + "}\n",
	})
	c.slow, c.fast = c.Regions[0], c.Regions[1]
	var key []byte
	c.certificate, key = harness.Certificate(t, time.Now().Add(90*24*time.Hour), serviceHost, "*.regional.gtm.test")
	for i, r := range c.Regions {
		device := fmt.Sprintf("wan%d", i+1)
		hosttest.DelayedLink(t, c.clients, r.NS, device, c.roundTrip(r))
		c.clients.IP(t, "route add %s dev %s", r.Address, device)
		r.NS.IP(t, "route add 10.77.0.0/16 via %s", r.Address.Prev())
		r.NS.IP(t, "route replace default dev %s", device)

		hosttest.Write(t, r.Dir, "gateway.pem", string(c.certificate))
		harness.WritePrivate(t, r.Path("gateway.key"), string(key))
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), `:8080"}]`,
			fmt.Sprintf(`:%d", tls: true, certificate: gateway.pem, key: gateway.key}], trustedProxies: [%s]`, httpsPort, trustedProxy), 1))
	}
	c.startAll(t)
	return c
}

// startAll starts both regions and waits until they find each other healthy.
func (c *delayedCluster) startAll(t *testing.T) {
	t.Helper()
	for _, r := range c.Regions {
		r.Start(t, "env", "SSL_CERT_FILE="+r.Path("gateway.pem")) // probes verify the certificate
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.AwaitHealthy(t)
}

// roundTrip returns the delay of the link between the clients and a region.
func (c *delayedCluster) roundTrip(r *harness.Region) time.Duration {
	if r == c.slow {
		return slowRoundTrip
	}
	return fastRoundTrip
}

// matchesDelay reports whether a measured time is that of the link to a region.
func (c *delayedCluster) matchesDelay(r *harness.Region, measured time.Duration) bool {
	return measured >= c.roundTrip(r)-toleranceBelow && measured <= c.roundTrip(r)+toleranceAbove
}

// subnetQuery is the query of a resolver that sends the client's subnet.
func subnetQuery(client string) string { return "A " + serviceHost + " +subnet=" + networkOf(client) }

// sendsTo reports whether the answer is the address of a region's gateway.
func sendsTo(r harness.Reply, to *harness.Region) bool {
	return slices.Equal(r.Answers(), []string{to.Address.String()})
}

// answerSample is the number of answers that sampleAnswers gets from each name server.
// If half of all answers explore, the chance that none of these does is 2⁻⁴⁰.
const answerSample = 40

// sampleAnswers returns how many answers of a region's name server send a client to
// another region.
func sampleAnswers(t *testing.T, r *harness.Region, client string, to *harness.Region) (n int) {
	t.Helper()
	var err error
	r.NS.Inside(t, func() {
		for i := 0; i < answerSample && err == nil; i++ {
			var got harness.Reply
			if got, err = harness.Ask(r.At(), subnetQuery(client)); sendsTo(got, to) {
				n++
			}
		}
	})
	if err != nil {
		t.Fatalf("querying %s for %s: %v", r.Name, client, err)
	}
	return n
}

// onlySentTo reports whether both name servers always send a client to one region.
func (c *delayedCluster) onlySentTo(t *testing.T, client string, to *harness.Region) (bool, string) {
	t.Helper()
	for _, r := range c.Regions {
		if n := sampleAnswers(t, r, client, to); n < answerSample {
			return false, fmt.Sprintf("%s sends %s to %s in %d of %d answers; it has learned %+v", r.Name, client, to.ID, n, answerSample, learnedEntry(t, r, client, "network"))
		}
	}
	return true, ""
}

// wantOnlySentTo fails the test unless onlySentTo is true now.
func (c *delayedCluster) wantOnlySentTo(t *testing.T, client string, to *harness.Region) {
	t.Helper()
	if ok, seen := c.onlySentTo(t, client, to); !ok {
		t.Fatalf("%s, want all answers", seen)
	}
}

// learnedEntry returns the entry of a kind for the network of an address. It is the zero
// entry if the region's table has none.
func learnedEntry(t *testing.T, r *harness.Region, address, kind string) api.LatencyEntry {
	t.Helper()
	all, err := r.API.LatencyEntries(t.Context(), address, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range all.Entries {
		if e.Kind == kind && e.Client == networkOf(address) {
			return e
		}
	}
	return api.LatencyEntry{}
}

// settledAt reports whether both tables have measured both regions for an entry, and
// both name servers always send its clients to one region.
func (c *delayedCluster) settledAt(t *testing.T, address, kind string, to *harness.Region) (bool, string) {
	t.Helper()
	for _, r := range c.Regions {
		if e := learnedEntry(t, r, address, kind); len(e.Times) < len(c.Regions) || e.Routed != to.ID || e.Explore != "" {
			return false, fmt.Sprintf("%s has %+v for %s", r.Name, e, address)
		}
	}
	return c.onlySentTo(t, address, to)
}

// wantMeasuredDelays checks that an entry has the delays of both links.
func (c *delayedCluster) wantMeasuredDelays(t *testing.T, e api.LatencyEntry) {
	t.Helper()
	for _, r := range c.Regions {
		i := slices.IndexFunc(e.Times, func(m api.LatencyTime) bool { return m.Location == r.ID })
		if i < 0 || !c.matchesDelay(r, time.Duration(e.Times[i].Ms*float64(time.Millisecond))) {
			t.Errorf("got %+v, want about %v to %s", e, c.roundTrip(r), r.ID)
		}
	}
}

func httpsAddress(r *harness.Region) netip.AddrPort { return netip.AddrPortFrom(r.Address, httpsPort) }
