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

// Names implements backend.Names. Names in our own zones are resolved from the active
// plan. Other names are looked up in the background and cached, so a request waits only
// for the first lookup of a name.
type Names struct {
	Options
	Resolver *resolver.Resolver
	watch    *resolver.Watch
	own      atomic.Pointer[answerCache]
	placed   atomic.Pointer[placement]
	watched  atomic.Pointer[map[dnswire.Name]bool]

	Mu     sync.Mutex
	plan   []dnswire.Name                // the host names of the plan's backends
	Others []dnswire.Name                // other names that requests were sent to
	known  map[dnswire.Name][]netip.Addr // the last known addresses, from this run or the previous one
}

// Options configures Names.
type Options struct {
	Location   routing.LocationName // the location of this gateway
	Advertised netip.Addr           // the address of this gateway
	Servers    []netip.AddrPort     // recursive DNS servers
	Fresh      time.Duration        // how long an answer is cached; 0 means for its TTL
	Log        *slog.Logger
	Live       func() *current.Live          // returns the active snapshot, or nil if there is none yet
	Renew      func()                        // called when the addresses of a name have changed
	Kept       map[dnswire.Name][]netip.Addr // the addresses saved by the last run
	Store      func(kept map[dnswire.Name][]netip.Addr) error
}

const (
	// firstLookupTimeout is how long a request waits for the first lookup of a name.
	firstLookupTimeout = 2 * time.Second
	// maxBackendNames is the maximum number of names that are kept up to date.
	maxBackendNames = 4096
	// maxOtherNames is the maximum number of those names that do not belong to a backend of
	// the plan.
	maxOtherNames = 512
	// maxHops is the maximum length of a CNAME chain within our own zones.
	maxHops = 8
)

// NewNames returns a Names and starts its resolver. Call Shutdown to stop it.
func NewNames(o Options) (*Names, error) {
	h := &Names{Options: o, known: map[dnswire.Name][]netip.Addr{}}
	maps.Copy(h.known, o.Kept)
	h.watched.Store(&map[dnswire.Name]bool{})
	var err error
	h.Resolver, err = resolver.New(resolver.Options{Servers: o.Servers, MaxNames: 2 * maxBackendNames, Interval: o.Fresh, Logger: o.Log})
	if err != nil {
		return nil, fmt.Errorf("configuring the resolver for backends: %w", err)
	}
	h.Resolver.Start()
	if h.watch, err = h.Resolver.Watch(nil, h.resolved); err != nil {
		return nil, errors.Join(fmt.Errorf("watching backend names: %w", err), h.Resolver.Shutdown(context.Background()))
	}
	return h, nil
}

// Shutdown stops the background lookups.
func (h *Names) Shutdown(ctx context.Context) error { return h.Resolver.Shutdown(ctx) }

// resolved records a changed answer and notifies the backends.
func (h *Names) resolved(name dnswire.Name, a resolver.Answer) {
	if len(a.Addrs) > 0 {
		h.Mu.Lock()
		h.known[name] = a.Addrs
		h.Mu.Unlock()
	}
	h.Renew()
}

// Follow replaces the watched names with the host names of a plan's backends.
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
	return h.updateWatch()
}

// updateWatch passes the current names to the resolver. The caller must hold mu.
func (h *Names) updateWatch() error {
	names := slices.Concat(h.plan, h.Others)
	if len(names) > maxBackendNames {
		return fmt.Errorf("the backends have %d host names; at most %d can be looked up", len(names), maxBackendNames)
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

// watchOther starts watching a name that does not belong to a backend of the plan.
func (h *Names) watchOther(name dnswire.Name) {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	if len(h.Others) >= maxOtherNames || slices.Contains(h.Others, name) {
		return
	}
	h.Others = append(h.Others, name)
	if err := h.updateWatch(); err != nil {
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
			return h.lookUp(ctx, name)
		}
		answer, ours := h.answerLocally(name)
		switch {
		case !ours:
			return h.lookUp(ctx, name)
		case answer.Alias == "":
			return answer.Addresses, answer.Err
		}
		name = answer.Alias
	}
	return nil, fmt.Errorf("cannot resolve %s: its CNAME chain has a loop or is longer than %d names", host, maxHops)
}

// Refresh implements backend.Names.
func (h *Names) Refresh(host string) <-chan struct{} {
	name, err := dnswire.ParseHostName(strings.TrimPrefix(host, current.DnsPrefix))
	if err != nil {
		return nil
	}
	return h.Resolver.Refresh(name)
}

// lookUp returns the addresses of a name outside our own zones.
func (h *Names) lookUp(ctx context.Context, name dnswire.Name) ([]netip.Addr, error) {
	watched := (*h.watched.Load())[name]
	if a, ok := h.Resolver.Cached(name); ok && watched {
		return h.usableAddrs(name, a.Addrs, a.Err)
	}
	if last := h.lastKnown(name); last != nil {
		if !watched {
			h.watchOther(name)
		}
		return last, nil
	}
	ctx, cancel := context.WithTimeout(ctx, firstLookupTimeout)
	defer cancel()
	a, err := h.Resolver.Lookup(ctx, name)
	if !watched && len(a.Addrs) > 0 { // do not watch names that do not resolve, because clients can make them up
		h.watchOther(name)
	}
	return h.usableAddrs(name, a.Addrs, err)
}

// usableAddrs returns the addresses to use after a lookup. It returns none if the name
// does not exist or has no addresses, and the last known ones if the lookup failed.
func (h *Names) usableAddrs(name dnswire.Name, addrs []netip.Addr, err error) ([]netip.Addr, error) {
	var failed *resolver.Error
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case errors.As(err, &failed) && failed.Kind.Definite():
		return nil, nil
	}
	if last := h.lastKnown(name); last != nil {
		return last, nil
	}
	if resolver.KindOf(err) == resolver.Doubtful {
		return nil, nil // the answer was negative, and no earlier address is known
	}
	return nil, err
}

// lastKnown returns the last known addresses of a name.
func (h *Names) lastKnown(name dnswire.Name) []netip.Addr {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	return h.known[name]
}

// unknownDistance is greater than any real distance.
const unknownDistance = 1 << 30

// Near returns the distance of a backend's region from this node's location, for
// ranking backends. It is 0 for the same location.
func (h *Names) Near(region string) int {
	here, there := h.Location, routing.LocationName(region)
	l := h.Live()
	switch {
	case there == "" || l == nil:
		return unknownDistance
	case there == here:
		return 0
	}
	a, known := l.PlaceOf(here)
	b, alsoKnown := l.PlaceOf(there)
	if !known || !alsoKnown {
		return unknownDistance
	}
	return 1 + int(a.DistanceKm(b))
}

// Host describes the source of a host's addresses.
type Host struct {
	Name   string
	Source string // "literal", "dns", "zone" or "kept"
	Stale  bool
	Why    string    // the error of the last lookup, if it failed
	At     time.Time // when the addresses were last confirmed; zero if unknown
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
		out.setLookup(a, h.Fresh)
	case l != nil && l.Holds(name):
		out.Source, out.At = "zone", l.At
	case h.lastKnown(name) != nil:
		out.Source, out.Stale = "kept", true
	}
	return out
}

// setLookup records the result of a lookup. fresh is Options.Fresh.
func (s *Host) setLookup(a resolver.Answer, fresh time.Duration) {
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
		return fmt.Errorf("saving backend addresses: %w", err)
	}
	h.Kept = kept
	return nil
}
