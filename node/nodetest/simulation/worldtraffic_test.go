package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/world"
)

// This file has the applications and the clients of an exercise.

const (
	exerciseRequestInterval = time.Second / 5 // for each service
	exerciseResolvers       = 3               // for each service and region
	exerciseRequestHeader   = "X-Request"     // holds the index in the record's requests
)

// serveApp runs the application of a service in a region. It ends when the cluster stops.
func (r *exerciseRun) serveApp(l net.Listener, service, region int) {
	state := r.exercise.Apps[service][region]
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		index, err := strconv.Atoi(request.Header.Get(exerciseRequestHeader))
		if err != nil {
			return // a probe
		}
		r.mu.Lock()
		r.record.Requests[index].Backend = region
		faulty := r.faulty
		r.mu.Unlock()
		switch {
		case !faulty:
		case state == world.Failing:
			w.WriteHeader([]int{500, 502, 503}[r.world.Seed%3])
		case state == world.Rejecting:
			w.WriteHeader([]int{401, 403, 404, 429}[r.world.Seed%4])
		case state == world.Hanging:
			<-request.Context().Done()
		}
	})}
	if state == world.Stopped {
		r.doomed = append(r.doomed, server.Close)
	}
	r.tasks.Go(func() { _ = server.Serve(l) })
}

// exerciseResolver caches the answer for some of a region's clients.
type exerciseResolver struct {
	addresses []netip.Addr
	expiry    time.Time
}

// startClients starts the traffic of all services, and returns a function that ends it.
func (r *exerciseRun) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	for service, name := range r.exercise.Services() {
		host, draw := name+"."+worldZone, rand.New(rand.NewPCG(r.world.Seed, uint64(service)))
		resolvers := make([]exerciseResolver, exerciseResolvers*r.world.Regions)
		tasks.Go(func() {
			for n := 0; backoff.Sleep(ctx.Done(), exerciseRequestInterval); n++ {
				client := world.Client{Region: n % r.world.Regions, Family: world.IPv4}
				cache := &resolvers[n%len(resolvers)]
				if !time.Now().Before(cache.expiry) {
					addresses, ttl := r.resolve(host, client, draw)
					if n < len(resolvers) { // the first answers expire at different times
						ttl = time.Duration(draw.Float64() * float64(ttl))
					}
					*cache = exerciseResolver{addresses, time.Now().Add(ttl)}
				}
				var address netip.Addr
				if len(cache.addresses) > 0 {
					address = cache.addresses[draw.IntN(len(cache.addresses))]
				}
				tasks.Go(func() { r.send(service, host, client, address) })
			}
		})
	}
	return func() {
		cancel()
		tasks.Wait()
	}
}

// resolve asks the name servers in a random order until one answers.
func (r *exerciseRun) resolve(host string, client world.Client, draw *rand.Rand) ([]netip.Addr, time.Duration) {
	query, _ := dnstest.Query("A " + host + ".")
	from := r.net.sites[client.Region].client[client.Family]
	for _, machine := range draw.Perm(len(r.nodes)) {
		r.mu.Lock()
		n := r.serving(machine)
		r.mu.Unlock()
		to := netip.AddrPortFrom(r.net.machines[machine].public[client.Family], worldDNSPort)
		if n == nil || !r.net.allows(netip.AddrPortFrom(from, 0), to) {
			continue
		}
		if addresses, ttl, final := dnstest.Addresses(n.Serve.DNS.Server().Respond(query, from)); final {
			return addresses, ttl
		}
	}
	return nil, 0
}

// send records a request, which fails if the address is not valid.
func (r *exerciseRun) send(service int, host string, client world.Client, address netip.Addr) {
	sample := world.Sample{At: r.now(), Client: client, Location: world.Nowhere}
	r.mu.Lock()
	index := len(r.record.Requests)
	r.record.Requests = append(r.record.Requests, world.Request{Service: service, Backend: world.Nowhere})
	r.mu.Unlock()
	if address.IsValid() {
		headers := fmt.Sprintf("Host: %s\r\n%s: %d", host, exerciseRequestHeader, index)
		sample.Location, sample.OK = r.net.regions[address], r.get(client, address, headers)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.record.Requests[index].Sample = sample
}
