package resolver

import (
	"cmp"
	"context"
	"net/netip"
	"strings"
	"time"

	"meridian/internal/network/dnswire"
)

// Relative returns name without its trailing dot. If Options.LikeHost is set, the Resolver tries
// such a name with each search domain. Relative and absolute names are cached separately. Pass the
// result only to a Resolver or a Watch.
func Relative(name dnswire.Name) dnswire.Name {
	return dnswire.Name(strings.TrimSuffix(string(name), "."))
}

// Absolute undoes Relative. It returns other names unchanged.
func Absolute(name dnswire.Name) dnswire.Name {
	if strings.HasSuffix(string(name), ".") {
		return name
	}
	return name + "."
}

// resolution is the result of looking up one name of the cache.
type resolution struct {
	results   [2]result    // IPv4, IPv6
	asked     [2]bool      // which of the results are set
	fromHosts bool         // the results come from the hosts file or from SetLocal
	foundAs   dnswire.Name // fully qualified name that resolved when search domains were tried, if any
}

// resolve looks up a name in the hosts file or in DNS. due selects the address families to query.
// last is the fully qualified name that resolved in the last successful search.
func (r *Resolver) resolve(ctx context.Context, name, last dnswire.Name, due [2]bool, shifts [2]int) resolution {
	var search searchList
	if r.host != nil {
		var addrs []netip.Addr
		if addrs, search = r.host.find(name, time.Now()); len(addrs) > 0 {
			return fromHostsFile(name, addrs)
		}
	}
	candidates := search.candidates(name)
	if len(candidates) == 1 {
		return resolution{results: r.lookupFamilies(ctx, candidates[0], due, shifts), asked: due}
	}
	return r.search(ctx, Absolute(name), last, candidates, shifts)
}

func fromHostsFile(name dnswire.Name, addrs []netip.Addr) resolution {
	out := resolution{asked: [2]bool{true, true}, fromHosts: true}
	for _, addr := range addrs {
		family := &out.results[addr.BitLen()/128]
		family.addrs = append(family.addrs, addr)
	}
	for i := range out.results {
		if len(out.results[i].addrs) == 0 {
			out.results[i].err = &Error{Name: name, Kind: NoData}
		}
	}
	return out
}

// search looks up the candidate names in order and returns the first addresses found. It queries
// IPv4 and IPv6 together, so that all addresses belong to one host.
//
// The search stops if a server fails on the name that resolved last time. Continuing could switch
// traffic to a different host. If no server responds, the remaining search domains are skipped, as
// in glibc.
func (r *Resolver) search(ctx context.Context, asIs, last dnswire.Name, candidates []dnswire.Name, shifts [2]int) resolution {
	both := [2]bool{true, true}
	var failure *resolution // the most relevant result without addresses
	unreachable := false
	for _, candidate := range candidates {
		if unreachable && candidate != asIs && candidate != last {
			continue
		}
		got := resolution{results: r.lookupFamilies(ctx, candidate, both, shifts), asked: both}
		if got.results[0].err == nil || got.results[1].err == nil {
			got.foundAs = candidate
			return got
		}
		kind := got.serverFailure()
		if kind == Canceled || kind != 0 && candidate == last {
			return got
		}
		unreachable = unreachable || kind == Timeout || kind == Unreachable
		if failure == nil || candidate == cmp.Or(last, asIs) {
			failure = &got
		}
	}
	return *failure // failure is not nil, because the loop never skips asIs
}

// serverFailure returns the kind of server error that the IPv4 or IPv6 lookup hit, or 0 if both got
// a conclusive answer.
func (got *resolution) serverFailure() Kind {
	for _, family := range got.results {
		if family.err != nil && !family.err.Kind.Definite() {
			return family.err.Kind
		}
	}
	return 0
}
