package upstream

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/pipeline"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/current"
	"meridian/routing"
)

// Names implements backend.Names. Names in our zones are answered by what is in
// service, others are looked up in the background and cached. A request waits
// only for the first answer of a name.
type Names struct {
	Options
	Resolver *resolver.Resolver
	watch    *resolver.Watch
	own      atomic.Pointer[decided]
	placed   atomic.Pointer[placement]
	watched  atomic.Pointer[map[dnswire.Name]bool]

	Mu     sync.Mutex
	plan   []dnswire.Name                // names of the plan's backends
	Others []dnswire.Name                // other names that were requested
	known  map[dnswire.Name][]netip.Addr // last addresses of names, from this run or the one before
}

// Options are what the names of backends need.
type Options struct {
	Location   routing.LocationName // of this gateway
	Advertised netip.Addr           // its own address
	Servers    []netip.AddrPort     // recursive ones
	Fresh      time.Duration        // how long an answer is valid; 0: for its TTL
	Log        *slog.Logger
	Live       func() *current.Live          // what is in service; nil: nothing
	Renew      func()                        // called when a name has other addresses
	Kept       map[dnswire.Name][]netip.Addr // addresses on disk, from the last run
	Store      func(kept map[dnswire.Name][]netip.Addr) error
}

const (
	// firstLookup is how long a request waits for a name that was never looked up
	// before.
	firstLookup = 2 * time.Second
	// maxBackendNames is the most names of backends that are looked up
	// continuously.
	maxBackendNames = 4096
	// maxOtherNames is how many of them may be names that no backend of the plan
	// has.
	maxOtherNames = 512
	// maxHops is the longest chain of aliases within our zones.
	maxHops = 8
)

// NewNames makes the names of backends, with the addresses of the last run.
func NewNames(o Options) (*Names, error) {
	h := &Names{Options: o, known: map[dnswire.Name][]netip.Addr{}}
	maps.Copy(h.known, o.Kept)
	h.watched.Store(&map[dnswire.Name]bool{})
	var err error
	h.Resolver, err = resolver.New(resolver.Options{Servers: o.Servers, MaxNames: 2 * maxBackendNames, Interval: o.Fresh, Logger: o.Log})
	if err != nil {
		return nil, fmt.Errorf("configuring the resolver of backends: %w", err)
	}
	h.Resolver.Start()
	if h.watch, err = h.Resolver.Watch(nil, h.resolved); err != nil {
		return nil, errors.Join(fmt.Errorf("watching names of backends: %w", err), h.Resolver.Shutdown(context.Background()))
	}
	return h, nil
}

// Shutdown ends the lookups.
func (h *Names) Shutdown(ctx context.Context) error { return h.Resolver.Shutdown(ctx) }

// resolved handles a changed answer, and has the backends updated.
func (h *Names) resolved(name dnswire.Name, a resolver.Answer) {
	if len(a.Addrs) > 0 {
		h.Mu.Lock()
		h.known[name] = a.Addrs
		h.Mu.Unlock()
	}
	h.Renew()
}

// Follow looks up the names of a plan's backends continuously.
func (h *Names) Follow(c pipeline.Config) error {
	var names []dnswire.Name
	for _, host := range current.HostsOf(&c) {
		if name, err := dnswire.ParseHostName(strings.TrimPrefix(host, current.DnsPrefix)); err == nil && len(Literal(host)) == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	h.Mu.Lock()
	defer h.Mu.Unlock()
	h.plan, h.Others = slices.Compact(names), nil
	return h.set()
}

// set updates the names that are watched. mu is held.
func (h *Names) set() error {
	names := slices.Concat(h.plan, h.Others)
	if len(names) > maxBackendNames {
		return fmt.Errorf("%d names of backends: want at most %d", len(names), maxBackendNames)
	}
	if err := h.watch.Set(names); err != nil {
		return err
	}
	watched := make(map[dnswire.Name]bool, len(names))
	for _, name := range names {
		watched[name] = true
	}
	h.watched.Store(&watched)
	maps.DeleteFunc(h.known, func(name dnswire.Name, _ []netip.Addr) bool {
		return len(h.known) > 2*maxBackendNames && !watched[name]
	})
	return nil
}

// keep watches a name that no backend of the plan has.
func (h *Names) keep(name dnswire.Name) {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	if len(h.Others) >= maxOtherNames || slices.Contains(h.Others, name) {
		return
	}
	h.Others = append(h.Others, name)
	if err := h.set(); err != nil {
		h.Log.Warn("backend name not watched", "name", name, "error", err)
	}
}

// Addresses implements backend.Names.
func (h *Names) Addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	if known := Literal(host); known != nil {
		return known, nil
	}
	plain, looked := strings.CutPrefix(host, current.DnsPrefix)
	name, err := dnswire.ParseHostName(plain)
	if err != nil {
		return nil, err
	}
	for range maxHops {
		if looked {
			return h.lookedUp(ctx, name)
		}
		answer, ours := h.decide(name)
		switch {
		case !ours:
			return h.lookedUp(ctx, name)
		case answer.Alias == "":
			return answer.Addresses, answer.Err
		}
		name = answer.Alias
	}
	return nil, fmt.Errorf("%s: its names lead to each other: want at most %d", host, maxHops)
}

// Refresh implements backend.Names.
func (h *Names) Refresh(host string) <-chan struct{} {
	name, err := dnswire.ParseHostName(strings.TrimPrefix(host, current.DnsPrefix))
	if err != nil {
		return nil
	}
	return h.Resolver.Refresh(name)
}

// lookedUp returns the addresses of a name outside our zones.
func (h *Names) lookedUp(ctx context.Context, name dnswire.Name) ([]netip.Addr, error) {
	watched := (*h.watched.Load())[name]
	if a, ok := h.Resolver.Cached(name); ok && watched {
		return h.answered(name, a.Addrs, a.Err)
	}
	if last := h.last(name); last != nil {
		if !watched {
			h.keep(name)
		}
		return last, nil
	}
	ctx, cancel := context.WithTimeout(ctx, firstLookup)
	defer cancel()
	a, err := h.Resolver.Lookup(ctx, name)
	if !watched && len(a.Addrs) > 0 { // names made up by clients are not kept
		h.keep(name)
	}
	return h.answered(name, a.Addrs, err)
}

// answered returns the addresses to use after a lookup: none if the servers
// deny the name; the last known ones if the lookup failed.
func (h *Names) answered(name dnswire.Name, addrs []netip.Addr, err error) ([]netip.Addr, error) {
	var failed *resolver.Error
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case errors.As(err, &failed) && failed.Kind.Definite():
		return nil, nil
	}
	if last := h.last(name); last != nil {
		return last, nil
	}
	if resolver.KindOf(err) == resolver.Doubtful {
		return nil, nil // the name was denied, and no address is known
	}
	return nil, err
}

// last returns the last known addresses of a name.
func (h *Names) last(name dnswire.Name) []netip.Addr {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	return h.known[name]
}

// nowhere is greater than any distance.
const nowhere = 1 << 30

// Near ranks the regions of backends by how far they are from this node's
// location: 0 is here.
func (h *Names) Near(region string) int {
	here, there := h.Location, routing.LocationName(region)
	l := h.Live()
	switch {
	case there == "" || l == nil:
		return nowhere
	case there == here:
		return 0
	}
	a, known := l.PlaceOf(here)
	b, alsoKnown := l.PlaceOf(there)
	if !known || !alsoKnown {
		return nowhere
	}
	return 1 + int(a.DistanceKm(b))
}

// Host is where the addresses of a host come from.
type Host struct {
	Name   string
	Source string // one of literal, dns, zone, kept
	Stale  bool
	Why    string    // error of the last lookup; empty: none
	At     time.Time // when they were confirmed; zero: not known
}

// Describe reports where the addresses of a URL's host come from.
func (h *Names) Describe(text string) Host {
	u, err := url.Parse(text)
	if err != nil {
		return Host{Source: "dns"}
	}
	out := Host{Name: u.Hostname(), Source: "dns"}
	if Literal(out.Name) != nil {
		out.Source = "literal"
		return out
	}
	name, err := dnswire.ParseHostName(out.Name)
	l := h.Live()
	a, known := h.Resolver.Cached(name)
	switch {
	case err != nil:
	case known && len(a.Addrs) > 0:
		out.lookedUp(a, h.Fresh)
	case l != nil && l.Holds(name):
		out.Source, out.At = "zone", l.At
	case h.last(name) != nil:
		out.Source, out.Stale = "kept", true
	}
	return out
}

// lookedUp adds the result of a lookup. Its answers are valid for a time; 0:
// for their TTL.
func (s *Host) lookedUp(a resolver.Answer, fresh time.Duration) {
	s.Stale = a.Stale
	if a.Err != nil {
		s.Why = a.Err.Error()
	}
	if fresh > 0 {
		s.At = a.Expires.Add(-fresh)
	}
}

// Save writes the last addresses of the watched names to disk.
func (h *Names) Save() error {
	watched := *h.watched.Load()
	h.Mu.Lock()
	kept := maps.Clone(h.known)
	h.Mu.Unlock()
	maps.DeleteFunc(kept, func(name dnswire.Name, _ []netip.Addr) bool { return !watched[name] })
	if len(watched) == 0 || maps.EqualFunc(kept, h.Kept, slices.Equal[[]netip.Addr]) {
		return nil
	}
	if err := h.Store(kept); err != nil {
		return fmt.Errorf("saving addresses of backends: %w", err)
	}
	h.Kept = kept
	return nil
}
