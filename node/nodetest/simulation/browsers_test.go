package simulation

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// inTwoRegions runs a test on a settled cluster with gateways, whose node files it can edit.
func inTwoRegions(t *testing.T, w world.World, edit func(region int, text string) string, test func(*worldCluster)) {
	dir := memoryDir(t)
	clocktest.Bubble(t, func(t *testing.T) {
		w.Gateways, w.Regions, w.Network, w.Method = true, 2, world.Flat, world.Performance
		c := newWorldCluster(t, w, dir, worldService{})
		defer c.stop()
		c.editNodeFile = edit
		c.setFaults()
		time.Sleep(worldSettling)
		test(c)
	})
}

// advertisedProtocols returns the alpn parameter of the HTTPS record that a region's clients get.
func (c *worldCluster) advertisedProtocols(region int) []string {
	query, err := dnstest.Query("HTTPS " + worldName + ".")
	c.check(err)
	return dnstest.ALPN(c.serving(region).Serve.DNS.Server().Respond(query, c.net.sites[region].client[world.IPv4]))
}

func (c *worldCluster) negotiatedProtocol(region int, offered ...string) string {
	site := c.net.sites[region]
	gateway := netip.AddrPortFrom(site.public[world.IPv4], worldTLSPort)
	conn, err := c.net.host(site.client[world.IPv4]).Dial(c.t.Context(), gateway.String())
	c.check(err)
	defer conn.Close()
	secure := tls.Client(conn, &tls.Config{ServerName: worldName, NextProtos: offered, InsecureSkipVerify: true})
	c.check(secure.HandshakeContext(c.t.Context()))
	return secure.ConnectionState().NegotiatedProtocol
}

func TestHTTPSRecordNamesTheNegotiatedProtocol(t *testing.T) {
	for _, prefers := range [][2]bool{{false, false}, {true, true}, {false, true}} {
		t.Run(fmt.Sprint(prefers), func(t *testing.T) {
			edit := func(region int, text string) string {
				return strings.ReplaceAll(text, "tls: true", fmt.Sprint("tls: true, preferHttp1: ", prefers[region]))
			}
			inTwoRegions(t, world.World{Seed: 1, NoCertificates: true}, edit, func(c *worldCluster) {
				for region := range 2 {
					got, advertised := c.negotiatedProtocol(region, "h2", "http/1.1"), c.advertisedProtocols(region)
					if (got == "http/1.1") != prefers[region] || c.negotiatedProtocol(region, "h2") != "h2" {
						c.t.Errorf("region %d: got %s, or no HTTP/2 for a client that needs it", region, got)
					}
					switch {
					case (len(advertised) > 0) != (prefers[0] == prefers[1]):
						c.t.Errorf("region %d: got alpn=%v, want a record exactly if the gateways agree", region, advertised)
					case len(advertised) > 0 && slices.Contains(advertised, "h2") != (got == "h2"):
						c.t.Errorf("region %d: got alpn=%v, but the gateway negotiates %s", region, advertised, got)
					}
				}
			})
		})
	}
}

func TestNoHTTPSRecordWithoutCertificate(t *testing.T) {
	inTwoRegions(t, world.World{Seed: 2, NoCertificates: true}, nil, func(c *worldCluster) {
		if got := c.advertisedProtocols(0); got != nil {
			c.t.Errorf("got alpn=%v, want no record, because the certificate is for another name", got)
		}
	})
}

func TestStoppingGatewayWaitsForLateClients(t *testing.T) {
	longtest.SampleUnderRace(t)
	const usual = worldGatewayTTL + 5*time.Second
	for name, tt := range map[string]struct {
		key             string
		clients, atMost time.Duration // how long clients arrive, and how long the gateway relays
	}{
		"turned off":       {"  lateRequestTimeout: 0s\n", time.Hour, usual},
		"no late clients":  {"", 0, 30 * time.Second},
		"late clients":     {"", 41 * time.Second, 70 * time.Second},
		"they never leave": {"", time.Hour, usual + time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			edit := func(_ int, text string) string {
				return strings.Replace(text, "gateway:\n", "gateway:\n"+tt.key, 1)
			}
			inTwoRegions(t, world.World{}, edit, func(c *worldCluster) {
				start, a := time.Now(), &activeWorld{worldCluster: c}
				c.tasks.Go(func() {
					for ; time.Since(start) <= min(tt.clients, tt.atMost-time.Second); time.Sleep(20 * time.Second) {
						if err := a.send(0, "/", time.Second); err != nil {
							c.t.Errorf("after %v: %v", time.Since(start), err)
						}
					}
				})
				c.check(c.nodes[0].node.Shutdown(c.t.Context()))
				if took := time.Since(start); took < tt.atMost || took > tt.atMost+5*time.Second {
					c.t.Errorf("the node stopped after %v, want %v", took, tt.atMost)
				}
			})
		})
	}
}
