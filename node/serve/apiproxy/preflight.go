package apiproxy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/gateway/policy/jwt"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
)

// CheckBackend returns an error if a backend of a plan would have no address that this gateway
// may connect to. The plan need not be active, and nothing is sent to the backend.
func (s *Server) CheckBackend(ctx context.Context, plan *configs.Service, b *backend.Backend) error {
	if b.Service.Name != "" {
		pods := s.services.Lookup(ctx, b.Service)
		var addrs []netip.Addr
		for _, a := range pods.Addrs {
			addrs = append(addrs, a.Addr())
		}
		return s.allowsAny(addrs, pods.Err)
	}
	host, prefix := cmp.Or(b.Proxy, b.URL).Hostname(), ""
	if b.Resolve == "dns" && b.Proxy == nil && upstream.Literal(host) == nil {
		prefix = snapshot.DNSPrefix
	}
	addrs, err := s.hosts.Addresses(ctx, prefix+host)
	if len(addrs) == 0 && definesHost(plan, host) {
		return nil
	}
	return s.allowsAny(addrs, cmp.Or(err, fmt.Errorf("the name %s has no addresses", host)))
}

// allowsAny returns nil if the guard allows one of the addresses, and ifNone if there are none.
func (s *Server) allowsAny(addrs []netip.Addr, ifNone error) error {
	if len(addrs) == 0 {
		return ifNone
	}
	if slices.ContainsFunc(addrs, func(a netip.Addr) bool { return s.guard.Allows(a) == nil }) {
		return nil
	}
	return fmt.Errorf("%s is refused: %w", addrs[0], s.guard.Allows(addrs[0]))
}

// definesHost reports whether a plan has a profile or a record for a host, which may then not
// resolve until the plan is active.
func definesHost(plan *configs.Service, host string) bool {
	name, err := dnswire.ParseHostName(host)
	if err != nil {
		return false
	}
	matches := func(n dnswire.Name) bool { return n == name || n.IsWildcard() && name.IsSubdomainOf(n.Parent()) }
	for i := range plan.Zones {
		z := &plan.Zones[i]
		if slices.ContainsFunc(slices.Collect(maps.Keys(z.Profiles)), matches) || slices.ContainsFunc(z.Records, func(r dnswire.Record) bool { return matches(r.Name) }) {
			return true
		}
	}
	return false
}

// CheckKeys returns an error if this gateway could not get the signing keys that a plan refers to.
func (s *Server) CheckKeys(ctx context.Context, plan *configs.Service, url string) error {
	u, err := jwt.ParseURL(url)
	if err != nil {
		return err
	}
	if err = s.verifier.Check(ctx, s.keySender, url); err == nil {
		return nil
	}
	// A fetch uses the CA, proxy or Service of a backend with the same host. If the plan changes
	// those, the failure proves nothing.
	var active *backend.Backend
	if l := s.opts.Live(); l != nil {
		active = customBackend(l.Service, u.Host)
	}
	if b := customBackend(plan, u.Host); b != nil && !reflect.DeepEqual(b, active) {
		return s.CheckBackend(ctx, plan, b)
	}
	return err
}

// customBackend returns the backend at a host and port if it has its own connection settings.
func customBackend(plan *configs.Service, host string) *backend.Backend {
	for i := range plan.Backends {
		if b := &plan.Backends[i]; strings.EqualFold(b.URL.Host, host) && (b.Proxy != nil || b.Resolve != "" || !reflect.ValueOf(b.TLS).IsZero()) {
			return b
		}
	}
	return nil
}

// BackendDown reports whether a backend of the active plan is known to be unusable.
func (s *Server) BackendDown(name string) bool {
	t, known := s.pipeline.Backends().Find(name)
	return known && !t.Usable(time.Now())
}

// Probe runs a check of a plan that need not be active. If b is nil, it uses endpoints, which may be nil too.
func (s *Server) Probe(ctx context.Context, plan *configs.Service, b *backend.Backend, t healthprobe.Target,
	endpoints *healthprobe.NetProber,
) (r healthprobe.Result) {
	switch {
	case b == nil && (endpoints == nil || definesHost(plan, t.Host)):
		return r // inconclusive
	case b == nil:
		return endpoints.Probe(ctx, t)
	case b.Service.Name != "":
		return s.probePods(ctx, t, b.Service)
	}
	if err := s.CheckBackend(ctx, plan, b); err != nil {
		return healthprobe.Result{Reason: healthprobe.ReasonUnreachable, Detail: err.Error()}
	}
	if r = (backendNames{names: s.hosts}).probe(ctx, t, probeDialer{guard: s.guard}); r.OK() {
		s.probes.Passed(t)
	}
	failWithoutRoute(&r)
	return r
}
