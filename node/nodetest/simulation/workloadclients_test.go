package simulation

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/world"
	"meridian/internal/testing/world/workload"
)

// workloadIdleTimeout is how long a client keeps an unused connection. It is shorter than the gateway's limit.
const workloadIdleTimeout = 30 * time.Second

// startClients starts the traffic of all regions, and returns a function that ends it.
func (r *workloadRun) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	for region := range r.world.Regions {
		var clients []*workloadClient
		for i := range workload.Clients {
			c := &workloadClient{run: r, region: region, address: workloadClientAddress(region, i)}
			clients = append(clients, c)
			// The first answers expire at different times, as if the clients had been there before.
			ttl := c.resolve(i) * time.Duration(i+1) / workload.Clients
			// Go would run the queries of the same instant in a random order.
			ttl += time.Duration(region*workload.Clients+i) * time.Microsecond
			tasks.Go(func() {
				for server := i + 1; backoff.Sleep(ctx.Done(), ttl); server++ {
					ttl = c.resolve(server)
				}
			})
		}
		tasks.Go(func() {
			schedule := r.world.Schedule(region)
			for next := schedule.Next(); backoff.Sleep(ctx.Done(), next.At-r.now()); next = schedule.Next() {
				request := next
				tasks.Go(func() { clients[request.Client].send(request) })
			}
		})
	}
	return func() {
		cancel()
		tasks.Wait()
	}
}

// workloadClient is a client with its own resolver. It uses HTTP/1.1, and never repeats a request.
type workloadClient struct {
	run     *workloadRun
	region  int
	address netip.Addr

	mu      sync.Mutex
	gateway int           // the region of the current DNS answer
	idle    *workloadConn // or nil
}

// workloadConn is a connection to the gateway of a region.
type workloadConn struct {
	net.Conn
	reader   *bufio.Reader
	gateway  int
	lastUsed time.Time
}

// resolve asks the first name server that it can reach, counting from one of them, and returns the TTL.
func (c *workloadClient) resolve(first int) time.Duration {
	r, network := c.run, c.run.cluster.net
	query, _ := dnstest.Query("A " + worldName + ".")
	for i := range network.sites {
		server := (first + i) % len(network.sites)
		to := netip.AddrPortFrom(network.sites[server].public[world.IPv4], worldDNSPort)
		if !network.allows(netip.AddrPortFrom(c.address, 0), to) {
			continue
		}
		addresses, ttl, _ := dnstest.Addresses(r.cluster.serving(server).Serve.DNS.Server().Respond(query, c.address))
		if len(addresses) == 0 {
			continue
		}
		gateway := network.regions[addresses[0]]
		c.mu.Lock()
		c.gateway = gateway
		c.mu.Unlock()
		r.mu.Lock()
		r.record.AddAnswer(r.now(), r.world.Home(c.region, gateway), gateway)
		r.mu.Unlock()
		return ttl
	}
	r.cluster.t.Errorf("%v: no name server gave %v an address at %v", r.world, c.address, r.now())
	return worldTTL
}

// send sends a request to the gateway of the current answer, and records the result.
func (c *workloadClient) send(request workload.Request) {
	c.mu.Lock()
	result, conn := workload.Result{Gateway: c.gateway, Backend: world.Nowhere}, c.idle
	c.idle = nil
	c.mu.Unlock()
	request.Home = c.run.world.Home(c.region, result.Gateway)

	ctx, cancel := context.WithTimeout(context.Background(), request.Timeout())
	defer cancel()
	if conn, err := c.connect(ctx, conn, result.Gateway); err == nil {
		if conn.exchange(ctx, request, &result) {
			c.keep(conn)
		} else {
			conn.Close()
		}
	}
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	c.run.record.AddResult(request, result)
}

// connect returns the idle connection if it is still of use, or else a new one.
func (c *workloadClient) connect(ctx context.Context, idle *workloadConn, gateway int) (*workloadConn, error) {
	if idle != nil {
		if idle.gateway == gateway && time.Since(idle.lastUsed) < workloadIdleTimeout {
			return idle, nil
		}
		idle.Close()
	}
	network := c.run.cluster.net
	to := netip.AddrPortFrom(network.sites[gateway].public[world.IPv4], worldGatewayPort)
	conn, err := network.host(c.address).Dial(ctx, to.String())
	if err != nil {
		return nil, err
	}
	return &workloadConn{Conn: conn, reader: bufio.NewReaderSize(conn, 1024), gateway: gateway}, nil
}

// keep makes a connection the idle one.
func (c *workloadClient) keep(conn *workloadConn) {
	conn.lastUsed = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle != nil {
		c.idle.Close()
	}
	c.idle = conn
}

// exchange writes a request, reads the response into result, and reports whether the connection can be reused.
func (c *workloadConn) exchange(ctx context.Context, request workload.Request, result *workload.Result) bool {
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline)
	c.writeRequest(ctx, request)
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		result.Expired = errors.Is(err, os.ErrDeadlineExceeded)
		return false
	}
	// A response from a gateway itself lacks the header.
	_, _ = fmt.Sscan(response.Header.Get(workloadBackendHeader), &result.Backend, &result.Member, &result.Hit,
		&result.Repeated)
	_, err = io.Copy(io.Discard, response.Body)
	result.Expired = errors.Is(err, os.ErrDeadlineExceeded)
	if err == nil || result.Expired && request.Class == workload.Stream {
		result.Status = response.StatusCode
	}
	return err == nil && !response.Close
}

// writeRequest ignores errors, because reading the response then fails too.
func (c *workloadConn) writeRequest(ctx context.Context, request workload.Request) {
	method, length := http.MethodGet, 0
	switch request.Class {
	case workload.Write:
		method = http.MethodPost
	case workload.Upload:
		method, length = http.MethodPut, slowBodyPieces*slowBodyPieceSize
	}
	encoded, _ := json.Marshal(request)
	fmt.Fprintf(c, "%s /%s/%d HTTP/1.1\r\nHost: %s\r\n%s: %s\r\nContent-Length: %d\r\n\r\n",
		method, request.Class, request.Item, worldName, workloadRequestHeader, encoded, length)
	if length > 0 {
		writeSlowly(ctx, request.Length, func(piece string) { _, _ = io.WriteString(c, piece) })
	}
}
