package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
)

// The heavy load makes a location scale from one unit to maxUnits, and the light load
// lets it scale back. The service document adds a unit above 120 requests per second
// per unit, and removes one below 20.
const (
	maxUnits    = 3
	loadClients = 20
	rushEvery   = 20 * time.Millisecond
	calmEvery   = 2 * time.Second

	growTime   = time.Minute // time allowed for scaling out, and again for scaling in
	scaleEvery = 200 * time.Millisecond
)

// scale sends a heavy load to a location until it has maxUnits, and then a light load
// until it is back at one unit. The clients follow DNS, and every request must succeed.
// Each change is printed with its reason.
func (d *Demo) scale(ctx context.Context, s *site, w io.Writer) error {
	clients := d.clientsOf(s.Addr)
	if !s.node.alive() || len(clients) == 0 {
		return fmt.Errorf("no clients are being sent to %s; start its node with \"meridian demo start %s\"", s.Display, s.ID)
	}
	f := &cachingResolver{site: s, client: clients[0]}
	start, calm, rush := time.Now(), f.send(calmEvery), f.send(rushEvery)
	printLine(w, "  %s  %d requests per second from clients in %s", clock(start), loadClients*time.Second/rushEvery, clients[0].Country)
	err := d.awaitUnits(ctx, f, maxUnits, w)
	counts, grown := rush.stop(), time.Since(start)
	if err == nil {
		printLine(w, "  %s  %d requests per second", clock(time.Now()), loadClients*time.Second/calmEvery)
		err = d.awaitUnits(ctx, f, 1, w)
	}
	counts.add(calm.stop())
	if err != nil {
		return err
	}
	printLine(w, "  measured  %d units after %s, back to 1 after %s; %d requests, %d failed",
		maxUnits, seconds(grown), seconds(time.Since(start)), counts.sent, counts.failed)
	if counts.failed > 0 {
		return fmt.Errorf("while %s was scaling, %d of %d requests failed (%w)", s.Display, counts.failed, counts.sent, counts.last)
	}
	return nil
}

// awaitUnits waits until a location has the wanted number of units and DNS returns all
// of them. It prints every change.
func (d *Demo) awaitUnits(ctx context.Context, f *cachingResolver, wanted int, w io.Writer) error {
	bounded, cancel := context.WithTimeout(ctx, growTime+d.grace)
	defer cancel()
	var seen api.Autoscale
	var answered []netip.Addr
	err := poll(bounded, scaleEvery, func() (bool, error) {
		now, err := f.site.api.AutoscaleOf(bounded, string(f.site.ID))
		if err != nil {
			return false, err
		}
		if now.Wanted != seen.Wanted && seen.Wanted > 0 {
			printLine(w, "  %s  units %d, wanted %d: %s", clock(time.Now()), now.Units, now.Wanted, now.Why)
		}
		seen = now
		addrs, err := f.lookup()
		if err != nil {
			return false, err
		}
		if len(addrs) == now.Units && !slices.Equal(addrs, answered) { // while a unit warms up, only some answers include it
			printLine(w, "  %s  dns answers %s", clock(time.Now()), listAddrs(addrs, netip.Addr.String))
			answered = addrs
		}
		return now.Units == wanted && len(addrs) == wanted, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("%s did not reach %d units within %s: it has %d, and DNS returns %s (%s)",
			f.site.Display, wanted, growTime, seen.Units, listAddrs(answered, netip.Addr.String), seen.Why)
	}
	return err
}

// cachingResolver simulates a resolver whose clients go where DNS sends them.
type cachingResolver struct {
	site   *site
	client sampleClient

	mu     sync.Mutex
	cached []netip.Addr // the last answer
	until  time.Time    // when the cached answer expires
}

// lookup returns the name server's current answer, sorted. It bypasses the cache.
func (f *cachingResolver) lookup() ([]netip.Addr, error) {
	a, err := f.site.query(question{name: profileName(serviceName), client: f.client.Net})
	if err == nil && len(a.Addrs) == 0 {
		err = fmt.Errorf("rcode %d and no address for %s", a.Rcode, f.client.Country)
	}
	return a.Addrs, err
}

// address returns the gateway for request i, rotating through the cached answer.
func (f *cachingResolver) address(i int) (_ netip.Addr, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := time.Now(); now.After(f.until) {
		if f.cached, err = f.lookup(); err != nil {
			return netip.Addr{}, err
		}
		f.until = now.Add(answerTTL)
	}
	return f.cached[i%len(f.cached)], nil
}

// send starts loadClients clients, each of which sends a request at the given interval.
func (f *cachingResolver) send(every time.Duration) *traffic[loadCounts] {
	t := newTraffic[loadCounts]()
	_, port, _ := strings.Cut(f.site.gateway, ":")
	for range loadClients {
		client := &http.Client{Transport: &http.Transport{}, Timeout: requestTimeout}
		t.run(every, func(i int) func(*loadCounts) {
			to, err := f.address(i)
			a := requestResult{err: err}
			if err == nil {
				a = sendRequest(client, to.String()+":"+port)
			}
			return func(c *loadCounts) { c.record(f.site, a) }
		}, client.CloseIdleConnections)
	}
	return t
}

// grow shows Japan East scaling out and in with its load.
func (t *tour) grow(ctx context.Context) error {
	err := t.scale(ctx, t.sites[2], t.out)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t.fail(err)
	return nil
}
