package dnssec

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/dns/delegation"
	"meridian/node/members/nodereport"
)

const (
	parallelLookups = 16
	lookupTimeout   = 8 * time.Second
	maxErrorText    = 300
	maxDSText       = 128 // enough for a SHA-384 digest
)

// lookUpParents returns the DS records of zones.
func (k *Keys) lookUpParents(ctx context.Context, origins []dnswire.Name) map[dnswire.Name]dnssec.Parent {
	out := map[dnswire.Name]dnssec.Parent{}
	var mu sync.Mutex
	var lookups sync.WaitGroup
	slots := make(chan struct{}, parallelLookups)
	for _, origin := range origins {
		slots <- struct{}{}
		lookups.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
			defer cancel()
			p := summarize(k.opts.ParentDS(ctx, origin))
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
		return dnssec.Parent{Error: nodereport.Cut(err.Error(), maxErrorText)}
	}
	p := dnssec.Parent{Error: nodereport.Cut(strings.Join(found.Failed, "; "), maxErrorText)}
	for i, server := range found.Servers {
		var records []string
		for _, ds := range server.DS {
			records = append(records, nodereport.Cut(dnssec.FormatDS(ds), maxDSText))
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
