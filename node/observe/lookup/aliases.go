package lookup

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/healthprobe"
	"meridian/internal/network/arrivals"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base/members"
)

// Clients look up the target of a CNAME themselves, so its last known addresses are of no use to them.
// It is unresolvable if its lookups keep failing, the resolver works, and no other node resolves it.
const (
	confirmTime = 5 * time.Second
	// recoveryTime is how long a resolver may keep returning cached failures after it has recovered.
	recoveryTime = 30 * time.Second
)

// aliasFailure describes a CNAME target whose lookups fail.
type aliasFailure struct {
	err       error
	due       time.Time // the earliest time at which it can be confirmed
	doubted   bool      // this node's resolver appears to be at fault
	confirmed bool      // the name is unresolvable
}

// aliasFailures is the immutable result of checkAliases.
type aliasFailures struct {
	byName   map[dnswire.Name]aliasFailure
	byTarget map[healthprobe.TargetID]error // only the confirmed ones
}

// Unresolvable returns the lookup error if a target is returned as a CNAME that nobody can resolve.
func (n *Names) Unresolvable(id healthprobe.TargetID) error { return n.failures.Load().byTarget[id] }

// checkAliases finds the unresolvable names, and has their targets probed.
func (n *Names) checkAliases(now time.Time) {
	aliases := *n.aliases.Load()
	next := &aliasFailures{map[dnswire.Name]aliasFailure{}, map[healthprobe.TargetID]error{}}
	var suspects []healthprobe.TargetID
	for name, targets := range aliases {
		a, _ := n.resolver.Cached(name)
		switch kind := resolver.KindOf(a.Err); {
		case kind.Definite() && len(a.Addrs) == 0:
			suspects = append(suspects, targets...)
		case kind != 0 && !kind.Definite() && now.After(a.Lasts[0].Until) && now.After(a.Lasts[1].Until):
			f, known := n.failures.Load().byName[name]
			if f.err = a.Err; !known {
				f.due = now.Add(confirmTime)
				n.resolver.Refresh(name)
			}
			next.byName[name] = f
		}
	}
	elsewhere, works := n.resolvedByPeers(slices.Collect(maps.Keys(next.byName))), map[string]bool{}
	for name, f := range next.byName {
		f.update(now, elsewhere[name], f.confirmed || elsewhere[name] || n.resolverWorks(name, f.err, works))
		if next.byName[name] = f; f.confirmed {
			for _, id := range aliases[name] {
				next.byTarget[id], suspects = f.err, append(suspects, id)
			}
		}
	}
	n.failures.Store(next)
	for _, id := range suspects {
		n.opts.Suspect(id)
	}
}

func (f *aliasFailure) update(now time.Time, resolvedElsewhere, resolverWorks bool) {
	switch {
	case !resolverWorks:
		f.due, f.doubted = now.Add(recoveryTime), true
	case f.confirmed && resolvedElsewhere: // it has probably been repaired
		f.due, f.confirmed = now.Add(2*confirmTime), false
	case !now.Before(f.due):
		f.confirmed, f.doubted = !resolvedElsewhere, resolvedElsewhere
	}
}

// resolverWorks reports whether the resolver can be ruled out as the cause of a lookup error. known caches
// the results by top-level domain.
func (n *Names) resolverWorks(name dnswire.Name, err error, known map[string]bool) bool {
	kinds := []resolver.Kind{resolver.ServFail, resolver.Timeout, resolver.Doubtful}
	if !slices.Contains(kinds, resolver.KindOf(err)) {
		return false
	}
	// A resolver that has lost a private zone denies all its names, and still resolves public ones.
	last, _ := n.resolver.Cached(name)
	private := func(a netip.Addr) bool { return a.IsGlobalUnicast() && !arrivals.IsPublic(a) }
	if resolver.KindOf(err) == resolver.Doubtful && slices.ContainsFunc(last.Addrs, private) {
		return false
	}
	domain := string(name[strings.LastIndexByte(string(name[:len(name)-1]), '.')+1:])
	if _, ok := known[domain]; !ok {
		known[domain] = n.resolver.Works(n.opts.Group.Context(), domain)
	}
	return known[domain]
}

// resolvedByPeers returns the names for which another node has fresh addresses.
func (n *Names) resolvedByPeers(names []dnswire.Name) map[dnswire.Name]bool {
	ctx, peers, out := n.opts.Group.Context(), n.opts.Peers, map[dnswire.Name]bool{}
	for batch := range slices.Chunk(names, namesPerCall) {
		replies, _ := members.CallAll(ctx, peers, peers.Reachable(), callAddresses, batch, borrowTimeout, nil)
		for _, shared := range replies {
			for name := range shared {
				out[name] = true
			}
		}
	}
	return out
}
