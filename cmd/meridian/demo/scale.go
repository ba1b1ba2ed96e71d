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

// Load under which a location grows from one unit to maxUnits, and what is left
// of it while it shrinks again. A unit more is wanted above 120 requests per
// second for each, a unit less below 20 (service.yaml).
const (
	maxUnits    = 3
	loadClients = 20 // clients
	rushEvery   = 20 * time.Millisecond
	calmEvery   = 2 * time.Second

	growTime   = time.Minute // to grow, and as long to shrink
	scaleEvery = 200 * time.Millisecond
)

// scale sends requests to a location, as clients do that follow DNS, until it
// has grown to maxUnits, and a few until it is back at one unit. It writes each
// change with its reason; every request has to be answered.
func (d *Demo) scale(ctx context.Context, s *site, w io.Writer) error {
	clients := d.livingAt(s.Addr)
	if !s.node.alive() || len(clients) == 0 {
		return fmt.Errorf("no client is sent to %s: want its node to run (demo start %s)", s.Display, s.ID)
	}
	l, err := dial(s.dns)
	if err != nil {
		return err
	}
	defer l.close()
	f := &follower{site: s, client: clients[0], line: l}
	start, calm, rush := time.Now(), f.send(calmEvery), f.send(rushEvery)
	say(w, "  %s  %d requests per second from clients in %s", clock(start), loadClients*time.Second/rushEvery, clients[0].Country)
	err = d.units(ctx, f, maxUnits, w)
	counts, grown := rush.stop(), time.Since(start)
	if err == nil {
		say(w, "  %s  %d requests per second", clock(time.Now()), loadClients*time.Second/calmEvery)
		err = d.units(ctx, f, 1, w)
	}
	counts.add(calm.stop())
	if err != nil {
		return err
	}
	say(w, "  measured  %d units after %s, one again after %s; %d requests, %d failed",
		maxUnits, seconds(grown), seconds(time.Since(start)), counts.sent, counts.failed)
	if counts.failed > 0 {
		return fmt.Errorf("no request fails while %s grows and shrinks: %d of %d did (%w)", s.Display, counts.failed, counts.sent, counts.last)
	}
	return nil
}

// units waits until a location has a number of units and DNS answers exactly
// these, and writes every change.
func (d *Demo) units(ctx context.Context, f *follower, wanted int, w io.Writer) error {
	bounded, cancel := context.WithTimeout(ctx, growTime+d.grace)
	defer cancel()
	var seen api.Autoscale
	var answered []netip.Addr
	err := until(bounded, scaleEvery, func() (bool, error) {
		now, err := f.site.api.AutoscaleOf(bounded, string(f.site.ID))
		if err != nil {
			return false, err
		}
		if now.Wanted != seen.Wanted && seen.Wanted > 0 {
			say(w, "  %s  units %d, wanted %d: %s", clock(time.Now()), now.Units, now.Wanted, now.Why)
		}
		seen = now
		addrs, err := f.ask()
		if err != nil {
			return false, err
		}
		if len(addrs) == now.Units && !slices.Equal(addrs, answered) { // while one starts, only some answers have it
			say(w, "  %s  dns answers %s", clock(time.Now()), joined(addrs))
			answered = addrs
		}
		return now.Units == wanted && len(addrs) == wanted, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("%s has %d units within %s: it has %d, and dns answers %s (%s)",
			f.site.Display, wanted, growTime, seen.Units, joined(answered), seen.Why)
	}
	return err
}

func joined(addrs []netip.Addr) string {
	var out []string
	for _, a := range addrs {
		out = append(out, a.String())
	}
	return strings.Join(out, ", ")
}

// follower is a resolver with clients that go where DNS sends them.
type follower struct {
	site   *site
	client sampleClient

	mu     sync.Mutex
	line   *line
	cached []netip.Addr // the last answer
	until  time.Time    // end of its TTL
}

// ask returns the present answer, sorted.
func (f *follower) ask() ([]netip.Addr, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lookup()
}

func (f *follower) lookup() ([]netip.Addr, error) {
	a, err := f.line.ask(question{name: profileName(serviceName), client: f.client.Net})
	if err == nil && len(a.Addrs) == 0 {
		err = fmt.Errorf("rcode %d and no address for %s", a.Rcode, f.client.Country)
	}
	slices.SortFunc(a.Addrs, netip.Addr.Compare)
	return a.Addrs, err
}

// address returns where a client's request i goes: to each address of the cached
// answer in turn.
func (f *follower) address(i int) (_ netip.Addr, err error) {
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

// send has a crowd of clients send requests, each at an interval.
func (f *follower) send(every time.Duration) *traffic[loadCounts] {
	t := newTraffic[loadCounts]()
	_, port, _ := strings.Cut(f.site.gateway, ":")
	for range loadClients {
		client := &http.Client{Transport: &http.Transport{}, Timeout: loadPatience}
		t.run(every, func(i int) func(*loadCounts) {
			to, err := f.address(i)
			a := arrival{err: err}
			if err == nil {
				a = sendOrder(client, to.String()+":"+port)
			}
			return func(c *loadCounts) { c.take(f.site, a) }
		}, client.CloseIdleConnections)
	}
	return t
}

// grow shows that Japan East grows and shrinks with its load.
func (t *tour) grow(ctx context.Context) error {
	err := t.scale(ctx, t.sites[2], t.out)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t.fault(err)
	return nil
}
