package delegation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// referralTimeout is how long Current waits for one name server of the parent.
const referralTimeout = time.Second

// Current describes a zone's delegation, for callers that wait for it to change. The result is
// empty if the zone is not delegated, and the error is set if that is unknown.
//
// It combines two sources. The parent shows a new delegation while the resolver still caches its
// absence, and the resolver shows whether the name servers can be reached.
func (z *Checker) Current(ctx context.Context, zone dnswire.Name) (string, error) {
	var referral []string
	var parentErr error
	var done sync.WaitGroup
	done.Go(func() { referral, parentErr = z.referral(ctx, zone) })
	resolved, err := z.opts.Resolver.NameServers(ctx, zone)
	done.Wait()
	if err != nil && parentErr != nil {
		return "", errors.Join(err, parentErr)
	}
	for _, name := range resolved {
		referral = append(referral, "resolved "+string(name))
	}
	slices.Sort(referral)
	return strings.Join(referral, ", "), nil
}

// referral returns the NS and glue records of a zone at the first of its parent's servers that responds.
func (z *Checker) referral(ctx context.Context, zone dnswire.Name) ([]string, error) {
	up, err := z.findParent(ctx, zone)
	if err != nil {
		return nil, err
	}
	servers := up.addrs()
	for _, server := range servers[:min(len(servers), maxParentNS)] {
		queryCtx, cancel := context.WithTimeout(ctx, referralTimeout)
		r, err := z.opts.Resolver.Query(queryCtx, server, "udp", zone, dnswire.TypeNS, resolver.QueryOptions{EDNS: true})
		cancel()
		if err == nil && (r.RcodeName == "NOERROR" || r.RcodeName == "NXDOMAIN") {
			return delegationRecords(r, zone), nil
		}
	}
	return nil, errors.New("no name server of the parent zone responds")
}

func delegationRecords(r *resolver.Reply, zone dnswire.Name) (out []string) {
	for _, rr := range slices.Concat(r.Answer, r.Authority, r.Additional) {
		switch {
		case rr.Type == dnswire.TypeNS && rr.Name == zone:
			out = append(out, string(rr.Target))
		case rr.Addr.IsValid() && rr.Name.IsSubdomainOf(zone):
			out = append(out, rr.Addr.String())
		}
	}
	return out
}
