package dnssec

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/shorten"
	"meridian/node/declare/delegation"
)

const (
	parallelLookups = 16
	lookupTimeout   = 8 * time.Second
	commandTimeout  = 5 * time.Second
	maxErrorText    = 300
	maxDSText       = 128 // enough for a SHA-384 digest
)

// lookup is the result of asking the parent of a zone.
type lookup struct {
	dnssec.Parent
	found delegation.ParentDS
}

// complete reports whether all of the parent's servers answered, with or without proof.
func (p lookup) complete() bool { return len(p.found.Servers) > 0 && len(p.found.Failed) == 0 }

// contradictsClock reports whether the parent's signature is invalid at this node's time.
func (p lookup) contradictsClock() bool {
	return !p.found.Validity.To.IsZero() && !p.found.Validity.Contains(time.Now())
}

// appliesTo reports whether resolvers expect signatures from the name servers of a plan.
// Before a migration, they only expect them from another provider.
func (p lookup) appliesTo(s *configs.Service) bool {
	return p.found.Enforced && delegatesTo(s, p.found.NameServers)
}

// delegatesTo reports whether a delegation includes a name server of a plan.
func delegatesTo(s *configs.Service, delegated []dnsserver.NameServer) bool {
	return slices.ContainsFunc(delegated, func(theirs dnsserver.NameServer) bool {
		return slices.ContainsFunc(s.Zones[0].NameServers, func(ours dnsserver.NameServer) bool {
			return ours.Name == theirs.Name || slices.ContainsFunc(ours.Addresses, func(a netip.Addr) bool { return slices.Contains(theirs.Addresses, a) })
		})
	})
}

// lookUpParents returns the DS records of zones.
func (k *Keys) lookUpParents(ctx context.Context, origins []dnswire.Name) map[dnswire.Name]lookup {
	return forEach(ctx, origins, func(ctx context.Context, origin dnswire.Name) lookup {
		found, err := k.opts.Delegation().ParentDS(ctx, origin)
		return lookup{summarize(found, err), found}
	})
}

// lookUpParent is for commands, which must also work if the parent cannot be reached.
func (k *Keys) lookUpParent(ctx context.Context, origin dnswire.Name) lookup {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	return k.lookUpParents(ctx, []dnswire.Name{origin})[origin]
}

// forEach runs a query for each zone, with limited time and concurrency.
func forEach[T any](ctx context.Context, origins []dnswire.Name, query func(context.Context, dnswire.Name) T) map[dnswire.Name]T {
	out := map[dnswire.Name]T{}
	var mu sync.Mutex
	var lookups sync.WaitGroup
	slots := make(chan struct{}, parallelLookups)
	for _, origin := range origins {
		slots <- struct{}{}
		lookups.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
			defer cancel()
			p := query(ctx, origin)
			<-slots
			mu.Lock()
			defer mu.Unlock()
			out[origin] = p
		})
	}
	lookups.Wait()
	return out
}

// summarize combines the answers of the parent's name servers.
func summarize(found delegation.ParentDS, err error) dnssec.Parent {
	if err != nil {
		return dnssec.Parent{Error: shorten.To(err.Error(), maxErrorText)}
	}
	p := dnssec.Parent{Error: shorten.To(strings.Join(found.Failed, "; "), maxErrorText), Unanchored: found.Unanchored}
	if p.Error == "" && !found.Proven {
		p.Error = "the answer of " + string(found.Parent) + " has no valid signature, and may come from an internal copy of that zone"
	}
	for i, server := range found.Servers {
		var records []string
		for _, ds := range server.DS {
			records = append(records, shorten.To(dnssec.FormatDS(ds), maxDSText))
			p.TTL = max(p.TTL, time.Duration(server.TTL)*time.Second)
		}
		if p.DS = dnssec.Union(p.DS, records); i == 0 {
			p.Everywhere = slices.Clone(p.DS)
		}
		p.Everywhere = slices.DeleteFunc(p.Everywhere, func(ds string) bool { return !slices.Contains(records, ds) })
	}
	if few := firstFew(p.DS); len(few) < len(p.DS) {
		return dnssec.Parent{DS: few, TTL: p.TTL, Error: "the parent zone has too many DS records"}
	}
	return p
}
