package delegation

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/backoff"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

const (
	// walkTimeout leaves time to use the resolver if the root servers cannot be reached.
	walkTimeout = 4 * time.Second
	// nextServerAfter is how long a server has to answer before the next one is queried too.
	nextServerAfter = 200 * time.Millisecond
)

// publicParent follows the delegations from the root to the parent of origin, and validates
// each step. Unlike findParent, it is not misled by a resolver that sees an internal copy
// of a zone. The root's servers come from the resolver, and its keys from those servers.
func (z *Checker) publicParent(ctx context.Context, origin dnswire.Name) (parent, error) {
	ctx, cancel := context.WithTimeout(ctx, walkTimeout)
	defer cancel()
	up, err := z.resolveZone(ctx, ".")
	if err != nil {
		return up, err
	}
	if up.keys, err = z.zoneKeys(ctx, up, nil); err != nil {
		return up, err
	}
	var names []dnswire.Name
	for name := origin.Parent(); name != "." && name != ""; name = name.Parent() {
		names = append(names, name)
	}
	for _, name := range slices.Backward(names) {
		if up, err = z.descend(ctx, up, name); err != nil {
			return up, err
		}
	}
	// Resolvers also use the servers that only the zone itself lists.
	r, err := z.askAny(ctx, up, question{up.zone, dns.TypeNS})
	if err != nil {
		return up, err
	}
	more := slices.DeleteFunc(nameServersIn(r, up.zone), func(s dnsserver.NameServer) bool {
		return slices.ContainsFunc(up.hosts, func(h host) bool { return h.name == s.Name })
	})
	up.hosts = append(up.hosts, z.hosts(ctx, more, z.opts.Port)...)
	return up, nil
}

// descend returns the zone that up delegates at name, or up if there is none.
func (z *Checker) descend(ctx context.Context, up parent, name dnswire.Name) (parent, error) {
	r, err := z.askAny(ctx, up, question{name, dns.TypeNS})
	if err != nil {
		return up, err
	}
	servers := nameServersIn(r, name)
	if len(servers) == 0 {
		return up, nil
	}
	next := parent{zone: name, hosts: z.hosts(ctx, servers, z.opts.Port), insecure: true}
	if up.insecure {
		return next, nil
	}
	if r, err = z.askAny(ctx, up, question{name, dns.TypeDS}); err != nil {
		return up, err
	}
	if !up.proof(r, name).Contains(time.Now()) {
		return up, fmt.Errorf("the answer of %s about the DS records of %s has no valid signature", up.zone, name)
	}
	if ds := usableDS(recordsAt[*dns.DS](r.Answer, name)); len(ds) > 0 {
		next.insecure = false
		next.keys, err = z.zoneKeys(ctx, next, ds)
	}
	return next, err
}

// zoneKeys returns the DNSKEY set of a zone. It must be signed by the key of one of the DS
// records or, if there are none, by any of its keys.
func (z *Checker) zoneKeys(ctx context.Context, zone parent, ds []*dns.DS) ([]*dns.DNSKEY, error) {
	q := question{zone.zone, dns.TypeDNSKEY}
	r, err := z.askAny(ctx, zone, q)
	if err != nil {
		return nil, err
	}
	keys := keysIn(r, q.name)
	if !slices.ContainsFunc(newSignedSet(r.Answer, q).signers(keys), func(key *dns.DNSKEY) bool { return len(ds) == 0 || ServerDS{DS: ds}.has(key) }) {
		return nil, fmt.Errorf("%s has no valid DNSKEY set", q.name)
	}
	return keys, nil
}

// askAny returns the first answer or referral from the servers of a zone.
func (z *Checker) askAny(ctx context.Context, zone parent, q question) (answer *resolver.Reply, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	addrs := zone.addrs()
	var first sync.Once
	var queries sync.WaitGroup
	for i := 0; i < len(addrs) && ctx.Err() == nil; i++ {
		done := make(chan struct{})
		queries.Go(func() {
			defer close(done)
			r, _, err := z.querySigned(ctx, addrs[i], q.name, q.rrtype)
			if err == nil && isDefinite(r) && (r.AA || !r.RA && len(recordsAt[*dns.NS](r.Authority, q.name)) > 0) {
				first.Do(func() { answer = r })
				cancel()
			}
		})
		backoff.Sleep(done, nextServerAfter)
	}
	if queries.Wait(); answer == nil {
		return nil, fmt.Errorf("no name server of %s answered the query for %s", zone.zone, q)
	}
	return answer, nil
}

// nameServersIn returns the name servers of a zone in a reply, with their glue.
func nameServersIn(r *resolver.Reply, zone dnswire.Name) (out []dnsserver.NameServer) {
	for _, ns := range slices.Concat(r.Answer, r.Authority) {
		if ns.Type != dns.TypeNS || ns.Name != zone {
			continue
		}
		s := dnsserver.NameServer{Name: ns.Target}
		for _, glue := range r.Additional {
			if glue.Name == s.Name && glue.Addr.IsValid() {
				s.Addresses = append(s.Addresses, glue.Addr)
			}
		}
		out = append(out, s)
	}
	return mergeServers(out)
}

// mergeServers combines lists of name servers into a sorted one of limited length.
func mergeServers(lists ...[]dnsserver.NameServer) (out []dnsserver.NameServer) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b dnsserver.NameServer) int { return cmp.Compare(a.Name, b.Name) })
	for _, s := range all {
		if len(out) == 0 || out[len(out)-1].Name != s.Name {
			out = append(out, dnsserver.NameServer{Name: s.Name})
		}
		last := &out[len(out)-1]
		last.Addresses = slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(last.Addresses, s.Addresses)), netip.Addr.Compare))
	}
	return out[:min(len(out), 2*maxParentNS)]
}
