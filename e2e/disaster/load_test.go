//go:build linux

package disaster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// clientsPerRegion is the number of scheduled clients near each region. Each has its own
// /24 network, and by default sends one request per second.
const clientsPerRegion = 20

// clientRange contains the networks of the clients near a place.
func (p place) clientRange() netip.Prefix {
	return netip.PrefixFrom(netip.MustParseAddr(p.client), 16).Masked()
}

// scheduledClient sends requests whether or not earlier ones were answered.
//
// With HTTP/1.1, each request goes to the address in the current DNS answer. With HTTP/2,
// the client keeps its connection until the server closes it or a request times out.
type scheduledClient struct {
	cluster             *cluster
	home                *region
	address, kind, path string
	answer              atomic.Pointer[string]
	transport           atomic.Pointer[http.Transport]
}

// startLoad runs the scheduled clients of every region until the test ends. It returns when
// every client is being served by its own region.
func (c *cluster) startLoad(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	for _, home := range c.regions {
		for _, n := range c.nodes { // a client that starts too early could cache another region
			hosttest.Eventually(t, startTime, "answering with "+home.name, func() (bool, string) {
				addresses, err := c.lookup(ctx, home.client, n.address)
				return !sample{home: home, addresses: addresses, err: err}.away(), fmt.Sprint(addresses, err)
			})
		}
		for i := range clientsPerRegion {
			running.Go(func() { c.runClient(ctx, home, i, c.path, cmp.Or(c.interval, time.Second), &c.requests) })
		}
	}
	c.settle(t)
}

// runClient sends one request at a random moment of each interval, until ctx ends.
func (c *cluster) runClient(ctx context.Context, home *region, index int, path string, interval time.Duration, results *recorder) {
	address := home.clientRange().Addr().As4()
	address[2], address[3] = byte(2+index), 10
	u := &scheduledClient{cluster: c, home: home, address: netip.AddrFrom4(address).String(), kind: []string{overHTTP1, overHTTP2}[index%2], path: path}
	u.transport.Store(u.newTransport())
	u.resolve(ctx)

	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		// The answers of a region's clients expire evenly over one TTL.
		for wait := c.ttl * time.Duration(index) / clientsPerRegion; sleep(ctx, wait); wait = c.ttl {
			u.resolve(ctx)
		}
	})
	for slot := time.Now(); sleep(ctx, time.Until(slot)+rand.N(interval)); slot = slot.Add(interval) {
		running.Go(func() { results.add(u.send(ctx)) })
	}
}

// sleep waits, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// resolve asks the name servers in turn, as the resolver of the client's network would.
func (u *scheduledClient) resolve(ctx context.Context) {
	servers := u.cluster.nodes
	for i := rand.N(len(servers)); ctx.Err() == nil; i++ {
		if addresses, err := u.cluster.lookup(ctx, u.address, servers[i%len(servers)].address); err == nil {
			u.answer.Store(&addresses[0])
			return
		}
		sleep(ctx, 10*time.Millisecond)
	}
}

func (u *scheduledClient) newTransport() *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(u.kind == overHTTP1)
	protocols.SetHTTP2(u.kind == overHTTP2)
	return &http.Transport{
		Protocols: protocols, IdleConnTimeout: 2 * requestTimeout, TLSHandshakeTimeout: requestTimeout,
		// Every timeout causes a handshake, so expensive ones would keep a busy machine overloaded.
		TLSClientConfig: &tls.Config{RootCAs: u.cluster.roots, ServerName: u.cluster.host, CurvePreferences: []tls.CurveID{tls.X25519}},
		DialContext: func(ctx context.Context, network, server string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			return u.cluster.dial(ctx, network, u.address, strings.Replace(server, u.cluster.host, *u.answer.Load(), 1))
		},
	}
}

// send sends a GET or a POST request. The sample names the application even if it returned an error.
func (u *scheduledClient) send(ctx context.Context) sample {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	host := *u.answer.Load()
	s := sample{sent: time.Now(), home: u.home, source: u.kind, addresses: []string{host}}
	if u.kind == overHTTP2 {
		host = u.cluster.host
	}
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		s.addresses[0], _, _ = net.SplitHostPort(info.Conn.RemoteAddr().String())
	}})
	var content string
	if s.method = http.MethodGet; rand.N(100) >= cmp.Or(u.cluster.getPercent, 50) {
		s.method, content = http.MethodPost, "order"
	}
	request, _ := http.NewRequestWithContext(ctx, s.method, "https://"+host+u.path, strings.NewReader(content))
	request.Header.Set(sentHeader, s.sent.Format(time.RFC3339Nano))
	request.Host = u.cluster.host

	transport := u.transport.Load()
	response, err := transport.RoundTrip(request)
	if s.took, s.err = time.Since(s.sent), err; err != nil {
		u.transport.CompareAndSwap(transport, u.newTransport())
		return s
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if s.servedBy, s.err = string(body), err; response.StatusCode != http.StatusOK {
		s.err = errors.New(response.Status)
	}
	return s
}
