//go:build linux

package disaster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/testing/hosttest"
)

// watchInterval is the resolution of the times at which DNS answers change.
const watchInterval = 200 * time.Millisecond

// startDNS starts a root name server with the delegation, and a caching resolver for the
// clients of each region.
func (c *cluster) startDNS(t *testing.T, delegation []string) {
	c.internet.StartRoot(t, rootAddress, append(delegation, hosttest.AddressRecord(hosttest.ACMEHost, acmeAddress))...)
	for _, r := range c.regions {
		c.internet.StartResolver(t, hosttest.Resolver{Listen: r.client, Source: r.client, Root: rootAddress})
	}
}

// errNoAddress means that a server responded, but not with an address.
var errNoAddress = errors.New("DNS answer without an address")

// lookup asks a server for the service's addresses, from a client's address.
func (c *cluster) lookup(ctx context.Context, from, server string) (addresses []string, err error) {
	conn, err := c.dial(ctx, "udp", from, net.JoinHostPort(server, "53"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	query := new(dns.Msg).SetQuestion(c.host+".", dns.TypeA)
	reply, _, err := (&dns.Client{Timeout: time.Second}).ExchangeWithConnContext(ctx, query, &dns.Conn{Conn: conn})
	if err != nil {
		return nil, err
	}
	for _, record := range reply.Answer {
		if a, ok := record.(*dns.A); ok {
			addresses = append(addresses, a.A.String())
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("%w: %s", errNoAddress, dns.RcodeToString[reply.Rcode])
	}
	return addresses, nil
}

// watch records a name server's answers for the clients of a region until ctx ends.
func (c *cluster) watch(ctx context.Context, home *region, n *node) {
	every(ctx, watchInterval, func() {
		s := sample{sent: time.Now(), home: home, source: n.address}
		if s.addresses, s.err = c.lookup(ctx, home.client, n.address); s.err == nil || errors.Is(s.err, errNoAddress) {
			c.answers.add(s)
		}
	})
}
