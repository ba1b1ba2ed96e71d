//go:build linux

package worlds

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/testing/world"
)

const (
	queryTimeout   = 500 * time.Millisecond // after which a resolver tries the next name server
	queryAttempts  = 3                      // for each name server
	requestTimeout = 3 * time.Second
)

// traffic sends the requests of one phase, and collects their results.
type traffic struct {
	cluster *cluster
	start   time.Time
	rounds  int
	pending sync.WaitGroup

	mu      sync.Mutex
	samples []world.Sample
}

func (c *cluster) newTraffic() *traffic { return &traffic{cluster: c, start: time.Now()} }

func (tr *traffic) elapsed() time.Duration { return time.Since(tr.start) }

// send starts a round of requests, one for every client, at each interval for a duration.
func (tr *traffic) send(ctx context.Context, duration, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for range duration / interval {
		tr.rounds++
		for i, client := range tr.cluster.Clients() {
			firstServer := tr.rounds + i
			tr.pending.Go(func() { tr.visit(ctx, client, firstServer) })
		}
		<-ticker.C
	}
}

// sendDensely sends enough rounds for every client to hear from every name server twice.
func (tr *traffic) sendDensely(ctx context.Context) {
	tr.send(ctx, denseTime, denseTime/time.Duration(2*len(tr.cluster.nameServers())))
}

// results waits for the requests in flight, and returns all samples in order.
func (tr *traffic) results() []world.Sample {
	tr.pending.Wait()
	return slices.SortedFunc(slices.Values(tr.samples), func(a, b world.Sample) int { return cmp.Compare(a.At, b.At) })
}

// visit resolves the service's name, and sends one request to the first address in the answer.
// Like a resolver, it tries the name servers in turn until one answers.
func (tr *traffic) visit(ctx context.Context, client world.Client, firstServer int) {
	c := tr.cluster
	sample := world.Sample{Client: client, Location: world.Nowhere}
	servers := c.nameServers()
	for i := range queryAttempts * len(servers) {
		sample.At = tr.elapsed()
		address, answered := c.lookup(ctx, client, servers[(firstServer+i)%len(servers)])
		if address != "" {
			sample.Location, sample.OK = c.locationOf(address), c.request(ctx, client, address)
		}
		if answered {
			break
		}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.samples = append(tr.samples, sample)
}

// queryContinuously sends every name server a query each second until the test ends. A node takes
// queries as evidence that its own network works, so they must not pause between the phases.
func (c *cluster) queryContinuously(t *testing.T) {
	var senders sync.WaitGroup
	t.Cleanup(senders.Wait)
	ctx := t.Context()
	for _, server := range c.nameServers() {
		senders.Go(func() {
			for ticks := time.Tick(time.Second); ctx.Err() == nil; <-ticks {
				c.lookup(ctx, c.Clients()[0], server)
			}
		})
	}
}

type nameServer struct {
	address string
	family  world.Family
}

func (c *cluster) nameServers() (servers []nameServer) {
	for _, r := range c.regions {
		for _, f := range c.Families() {
			if c.NodesHave(f) {
				servers = append(servers, nameServer{r.public.in(f), f})
			}
		}
	}
	return servers
}

// locationOf returns the region of a gateway's or target's address.
func (c *cluster) locationOf(address string) int {
	return slices.IndexFunc(c.regions, func(r *region) bool {
		return slices.Contains([]string{r.public.v4, r.public.v6, r.target.v4, r.target.v6}, address)
	})
}

// lookup returns the first address in a name server's answer, which may have none. The query has
// the client's IPv4 subnet, so that it is located in the same way over both families.
func (c *cluster) lookup(ctx context.Context, client world.Client, server nameServer) (address string, answered bool) {
	home := c.regions[client.Region].client
	from := &net.UDPAddr{IP: net.ParseIP(home.in(server.family))}
	conn, err := c.internet.DialFrom(ctx, from, net.JoinHostPort(server.address, "53"))
	if err != nil {
		return "", false
	}
	defer conn.Close()

	rrtype := dns.TypeA
	if client.Family == world.IPv6 {
		rrtype = dns.TypeAAAA
	}
	query := new(dns.Msg).SetQuestion(serviceHost+".", rrtype).SetEdns0(1232, false)
	query.IsEdns0().Option = []dns.EDNS0{
		&dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: net.ParseIP(home.v4)},
	}
	reply, _, err := (&dns.Client{Timeout: queryTimeout}).ExchangeWithConnContext(ctx, query, &dns.Conn{Conn: conn})
	if err != nil || reply.Rcode == dns.RcodeRefused || reply.Rcode == dns.RcodeServerFailure {
		return "", false
	}
	for _, record := range reply.Answer {
		if record.Header().Rrtype == rrtype {
			return dns.Field(record, 1), true
		}
	}
	return "", true
}

// request reports whether a request to an address succeeds, on a new connection.
func (c *cluster) request(ctx context.Context, client world.Client, address string) bool {
	from := &net.TCPAddr{IP: net.ParseIP(c.regions[client.Region].client.in(client.Family))}
	scheme, port := "http", applicationPort
	if c.Gateways {
		scheme, port = "https", "443"
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	transport := &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: c.roots},
		// The transport's own context would let the dial outlive the request.
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return c.internet.DialFrom(ctx, from, net.JoinHostPort(address, port))
		},
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+c.host+"/orders", nil)
	if err != nil {
		return false
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err == nil && response.StatusCode == http.StatusOK
}
