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
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Names implements backend.Names. Names in our own zones are resolved from the active
// plan. Other names are looked up in the background and cached, so a request waits only
// for the first lookup of a name.
type Names struct {
	opts     Options
	resolver *resolver.Resolver
	watch    *resolver.Watch
	own      atomic.Pointer[answerCache]
	placed   atomic.Pointer[placement]
	watched  atomic.Pointer[map[dnswire.Name]bool]
	saved    map[dnswire.Name][]netip.Addr // the addresses that were last saved; only Save uses it

	mu     sync.Mutex
	plan   []dnswire.Name                // the host names of the plan's backends
	others []dnswire.Name                // other names that requests were sent to
	known  map[dnswire.Name][]netip.Addr // the last known addresses, from this run or the previous one
}

// Options configures Names.
type Options struct {
	Location   routing.LocationName // the location of this gateway
	Advertised netip.Addr           // the address of this gateway
	Servers    []netip.AddrPort     // recursive DNS servers
	ResolvConf string               // file with the search domains; default /etc/resolv.conf
	HostsFile  string               // default /etc/hosts
	Fresh      time.Duration        // how long an answer is cached; 0 means for its TTL
	Logger     *slog.Logger
	Live       func() *snapshot.Live                     // returns the active snapshot, or nil if there is none yet
	Renew      func()                                    // called when the addresses of a name have changed
	Saved      map[dnswire.Name][]netip.Addr             // the addresses saved by the last run
	Store      func(map[dnswire.Name][]netip.Addr) error // saves the addresses for the next run
}

const (
	// firstLookupTimeout is how long a request waits for the first lookup of a name.
	firstLookupTimeout = 2 * time.Second
	// maxBackendNames is the maximum number of names that are kept up to date.
	maxBackendNames = 1 << 16
	// maxOtherNames is the maximum number of those names that do not belong to a backend of
	// the plan.
	maxOtherNames = 512
	// maxHops is the maximum length of a CNAME chain within our own zones.
	maxHops = 8
)

// NewNames returns a Names and starts its resolver. Call Shutdown to stop it.
func NewNames(o Options) (*Names, error) {
	n := &Names{opts: o, saved: o.Saved, known: map[dnswire.Name][]netip.Addr{}}
	for name, addrs := range o.Saved {
		n.known[resolver.Relative(name)] = addrs // older releases saved every name with a final dot
	}
	maps.Copy(n.known, o.Saved)
	n.watched.Store(&map[dnswire.Name]bool{})
	var err error
	n.resolver, err = resolver.New(resolver.Options{
		Servers: o.Servers, LikeHost: true, ResolvConf: o.ResolvConf, HostsFile: o.HostsFile,
		MaxNames: 2 * maxBackendNames, Interval: o.Fresh, Logger: o.Logger,
	})
	if err != nil {
		return nil, fmt.Errorf("configuring the resolver for backends: %w", err)
	}
	n.resolver.Start()
	if n.watch, err = n.resolver.Watch(nil, n.resolved); err != nil {
		return nil, errors.Join(fmt.Errorf("watching backend names: %w", err), n.resolver.Shutdown(context.Background()))
	}
	return n, nil
}

// Shutdown stops the background lookups.
func (n *Names) Shutdown(ctx context.Context) error { return n.resolver.Shutdown(ctx) }

// resolved records a changed answer and notifies the backends.
func (n *Names) resolved(name dnswire.Name, a resolver.Answer) {
	if len(a.Addrs) > 0 {
		n.mu.Lock()
		n.known[name] = a.Addrs
		n.mu.Unlock()
	}
	n.opts.Renew()
}

// Follow replaces the watched names with the host names of a plan's backends.
func (n *Names) Follow(c pipeline.Config) error {
	var names []dnswire.Name
	for _, host := range snapshot.HostsOf(&c) {
		if len(Literal(host)) > 0 {
			continue
		}
		if name, err := lookupName(host); err == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.plan, n.others = slices.Compact(names), nil
	return n.updateWatch()
}

// lookupName returns the name under which the resolver knows a host. The search domains
// apply unless the host ends with a dot.
func lookupName(host string) (dnswire.Name, error) {
	name, err := dnswire.ParseHostName(strings.TrimPrefix(host, snapshot.DNSPrefix))
	if err != nil || strings.HasSuffix(host, ".") {
		return name, err
	}
	return resolver.Relative(name), nil
}

// updateWatch passes the current names to the resolver. The caller must hold mu.
func (n *Names) updateWatch() error {
	names := slices.Concat(n.plan, n.others)
	if len(names) > maxBackendNames {
		return fmt.Errorf("the backends have %d host names; at most %d can be looked up", len(names), maxBackendNames)
	}
	if err := n.watch.Set(names); err != nil {
		return err
	}
	watched := make(map[dnswire.Name]bool, len(names))
	for _, name := range names {
		watched[name] = true
	}
	n.watched.Store(&watched)
	maps.DeleteFunc(n.known, func(name dnswire.Name, _ []netip.Addr) bool {
		return len(n.known) > 2*maxBackendNames && !watched[name]
	})
	return nil
}

// watchOther starts watching a name that does not belong to a backend of the plan.
func (n *Names) watchOther(name dnswire.Name) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.others) >= maxOtherNames || slices.Contains(n.others, name) {
		return
	}
	if n.others = append(n.others, name); len(n.others) == maxOtherNames {
		n.opts.Logger.Warn("too many computed backend names, further ones are looked up on demand", "limit", maxOtherNames)
	}
	if err := n.updateWatch(); err != nil {
		n.opts.Logger.Warn("backend name not watched", "name", name, "error", err)
	}
}

// Addresses implements backend.Names.
func (n *Names) Addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	if known := Literal(host); known != nil {
		return known, nil
	}
	outside, addrs, err := n.resolveLocally(host)
	if outside == "" {
		return addrs, err
	}
	return n.lookUp(ctx, outside)
}

// resolveLocally follows a host through our own zones. It returns either the name that has to
// be looked up, or the result.
func (n *Names) resolveLocally(host string) (outside dnswire.Name, addrs []netip.Addr, err error) {
	name, err := lookupName(host)
	if err != nil {
		return "", nil, err
	}
	if strings.HasPrefix(host, snapshot.DNSPrefix) {
		return name, nil, nil
	}
	for range maxHops {
		answer, ours := n.answerLocally(resolver.Absolute(name))
		switch {
		case !ours:
			return name, nil, nil
		case answer.Alias == "":
			return "", answer.Addresses, answer.Err
		}
		name = answer.Alias
	}
	return "", nil, fmt.Errorf("cannot resolve %s: its CNAME chain has a loop or is longer than %d names", host, maxHops)
}

// Refresh implements backend.Names.
func (n *Names) Refresh(host string) <-chan struct{} {
	outside, _, _ := n.resolveLocally(host)
	if outside == "" {
		return nil
	}
	return n.resolver.Refresh(outside)
}

// lookUp returns the addresses of a name outside our own zones.
func (n *Names) lookUp(ctx context.Context, name dnswire.Name) ([]netip.Addr, error) {
	watched := (*n.watched.Load())[name]
	if a, ok := n.resolver.Cached(name); ok && watched {
		return n.usableAddrs(name, a.Addrs, a.Err)
	}
	if last := n.lastKnown(name); last != nil {
		if !watched {
			n.watchOther(name)
		}
		return last, nil
	}
	ctx, cancel := context.WithTimeout(ctx, firstLookupTimeout)
	defer cancel()
	a, err := n.resolver.Lookup(ctx, name)
	if !watched && len(a.Addrs) > 0 { // do not watch names that do not resolve, because clients can make them up
		n.watchOther(name)
	}
	return n.usableAddrs(name, a.Addrs, err)
}

// usableAddrs returns the addresses to use after a lookup. It returns none if the name
// does not exist or has no addresses, and the last known ones if the lookup failed.
func (n *Names) usableAddrs(name dnswire.Name, addrs []netip.Addr, err error) ([]netip.Addr, error) {
	var failed *resolver.Error
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case errors.As(err, &failed) && failed.Kind.Definite():
		return nil, nil
	}
	if last := n.lastKnown(name); last != nil {
		return last, nil
	}
	if resolver.KindOf(err) == resolver.Doubtful {
		return nil, nil // the answer was negative, and no earlier address is known
	}
	return nil, err
}

// lastKnown returns the last known addresses of a name.
func (n *Names) lastKnown(name dnswire.Name) []netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.known[name]
}

// unknownDistance is greater than any real distance.
const unknownDistance = 1 << 30

// Near returns the distance of a backend's region from this node's location, for
// ranking backends. It is 0 for the same location.
func (n *Names) Near(region string) int {
	here, there := n.opts.Location, routing.LocationName(region)
	l := n.opts.Live()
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
	Name    string
	Source  string // "literal", "dns", "zone", "kept" or "kubernetes"
	Stale   bool
	Why     string    // the error of the last lookup, if it failed
	At      time.Time // when the addresses were last confirmed; zero if unknown
	Expires time.Time // when the name is looked up again; zero unless Source is "dns"
}

// Describe reports where the addresses of a URL's host come from.
func (n *Names) Describe(text string) Host {
	u, err := url.Parse(text)
	if err != nil {
		return Host{Source: "dns"}
	}
	out := Host{Name: u.Hostname(), Source: "dns"}
	if Literal(out.Name) != nil {
		out.Source = "literal"
		return out
	}
	name, err := lookupName(out.Name)
	l := n.opts.Live()
	a, known := n.resolver.Cached(name)
	switch {
	case err != nil:
	case known && len(a.Addrs) > 0:
		out.setLookup(a, n.opts.Fresh)
	case l != nil && l.InOwnZone(resolver.Absolute(name)):
		out.Source, out.At = "zone", l.At
	case n.lastKnown(name) != nil:
		out.Source, out.Stale = "kept", true
	}
	return out
}

// setLookup records the result of a lookup. fresh is Options.Fresh.
func (s *Host) setLookup(a resolver.Answer, fresh time.Duration) {
	s.Stale, s.Expires = a.Stale, a.Expires
	if a.Err != nil {
		s.Why = a.Err.Error()
	}
	if fresh > 0 {
		s.At = a.Expires.Add(-fresh)
	}
}

// Save writes the last addresses of the watched names to disk.
func (n *Names) Save() error {
	watched := *n.watched.Load()
	n.mu.Lock()
	kept := maps.Clone(n.known)
	n.mu.Unlock()
	maps.DeleteFunc(kept, func(name dnswire.Name, _ []netip.Addr) bool { return !watched[name] })
	if len(watched) == 0 || maps.EqualFunc(kept, n.saved, slices.Equal[[]netip.Addr]) {
		return nil
	}
	if err := n.opts.Store(kept); err != nil {
		return fmt.Errorf("saving backend addresses: %w", err)
	}
	n.saved = kept
	return nil
}
