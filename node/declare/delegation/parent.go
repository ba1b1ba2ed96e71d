package delegation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// maxHostAddrs is the maximum number of addresses of one name server that are queried.
const maxHostAddrs = 16

// parent is the zone that holds a delegation.
type parent struct {
	zone  dnswire.Name
	own   bool // it is one of the plan's zones
	hosts []host

	keys     []*dns.DNSKEY // nil unless they were fetched and are valid
	insecure bool          // the chain of trust from the root provably ends above this zone
}

// host is a name server with its addresses.
type host struct {
	name  dnswire.Name
	addrs []netip.AddrPort
	err   error // why it has no addresses
}

// findParent asks the resolver for the nearest zone above origin. A failed lookup ends the
// search, because skipping a name could mistake the grandparent for the parent.
func (z *Checker) findParent(ctx context.Context, origin dnswire.Name) (parent, error) {
	for up := origin; up != "." && up != ""; {
		up = up.Parent()
		found, err := z.resolveZone(ctx, up)
		if err != nil {
			return parent{}, noParent(origin, err)
		}
		if len(found.hosts) > 0 {
			return found, nil
		}
	}
	return parent{}, noParent(origin, errors.New("no enclosing domain has NS records"))
}

// resolveZone asks the resolver for the servers of a zone. There are none if name is not an apex.
func (z *Checker) resolveZone(ctx context.Context, name dnswire.Name) (parent, error) {
	names, err := z.opts.Resolver.NameServers(ctx, name)
	var servers []dnsserver.NameServer
	for _, name := range names {
		servers = append(servers, dnsserver.NameServer{Name: name})
	}
	return parent{zone: name, hosts: z.hosts(ctx, servers, z.opts.Port)}, err
}

func noParent(origin dnswire.Name, err error) error {
	if reserved(origin) {
		err = fmt.Errorf("%w; the zone's name is reserved for testing or private networks, so no public zone delegates it", err)
	}
	return fmt.Errorf("cannot find the parent zone of %s: %w", origin, err)
}

// localPort returns the port of the plan's name servers on loopback addresses.
func (z *Checker) localPort() uint16 { return cmp.Or(z.opts.Local(), z.opts.Port) }

// hosts returns the addresses of name servers, and looks up those that are not given.
func (z *Checker) hosts(ctx context.Context, servers []dnsserver.NameServer, loopbackPort uint16) []host {
	return inParallel(servers, func(s dnsserver.NameServer) host {
		h := host{name: s.Name}
		if len(s.Addresses) == 0 {
			s.Addresses, h.err = z.lookUp(ctx, s.Name)
		}
		for _, addr := range s.Addresses[:min(len(s.Addresses), maxHostAddrs)] {
			port := z.opts.Port
			if addr.IsLoopback() {
				port = loopbackPort
			}
			h.addrs = append(h.addrs, netip.AddrPortFrom(addr, port))
		}
		return h
	})
}

// lookUp returns the addresses of a name, even if its zone fails DNSSEC validation.
func (z *Checker) lookUp(ctx context.Context, name dnswire.Name) ([]netip.Addr, error) {
	a, err := z.opts.Resolver.Lookup(ctx, name)
	if len(a.Addrs) == 0 && errors.Is(err, resolver.ServFail) {
		a.Addrs = z.opts.Resolver.Unvalidated(ctx, name)
	}
	if len(a.Addrs) == 0 {
		return nil, cmp.Or[error](err, resolver.NoData)
	}
	return a.Addrs, nil
}

// inParallel calls f concurrently for all items, and returns the results in their order.
func inParallel[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	var done sync.WaitGroup
	for i, item := range items {
		done.Go(func() { results[i] = f(item) })
	}
	done.Wait()
	return results
}

// addrs returns the addresses of all name servers of the zone.
func (up parent) addrs() (out []netip.AddrPort) {
	for _, h := range up.hosts {
		out = append(out, h.addrs...)
	}
	return out
}
