package geo

import (
	"math"
	"slices"
	"sync"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// Priors returns a function that gives the default location ranking and latency for a group of
// clients, ignoring learned data. The function caches its results and is safe for concurrent use.
// Reuse it until the arguments or the databases change.
func (s *Source) Priors(places []Place, latency *LatencyTable) func(rtt.Scope) rtt.Prior {
	f := s.current.Load()
	get := sync.OnceValue(func() *priors { return newPriors(f, places, indexLatency(latency, places)) })
	return func(scope rtt.Scope) rtt.Prior { return get().of(scope) }
}

// priors computes and caches the results of Source.Priors.
type priors struct {
	folded  *mergedLayers
	latency *latencyIndex
	// degrees is the precision to which client coordinates are rounded. It matches the precision in
	// Source.Table, so that both rank locations the same way.
	degrees float64
	centers map[rtt.Area]vector

	mu      sync.Mutex
	ranker  *ranker
	byGroup map[clientGroup]rtt.Prior
	// byScope caches the results for geographic areas and large prefixes, which are slow to
	// compute.
	byScope map[rtt.Scope]rtt.Prior
	// sizes is scratch space in which priors.largest totals the addresses of each group.
	sizes map[clientGroup]float64
}

// maxCachedPriors limits the number of entries in priors.byGroup and in priors.byScope. A cache
// that reaches the limit is emptied.
const maxCachedPriors = 1 << 16

func newPriors(f *mergedLayers, places []Place, latency *latencyIndex) *priors {
	p := &priors{
		folded: f, latency: latency, centers: f.centers(), ranker: newRanker(places),
		byGroup: map[clientGroup]rtt.Prior{}, byScope: map[rtt.Scope]rtt.Prior{}, sizes: map[clientGroup]float64{},
	}
	// Round client coordinates to the same precision as Source.Table. An error can be ignored here,
	// because Source.Table fails with the same error.
	if c, err := f.classify(places, latency, limits{maxPoints, routing.MaxClasses}); err == nil {
		p.degrees = c.degrees
	}
	return p
}

func (p *priors) of(s rtt.Scope) rtt.Prior {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.Area == (rtt.Area{}) && s.Network.IsValid() && s.Network.Bits() >= rtt.Network(s.Network.Addr()).Bits() {
		return p.compute(s)
	}
	return cached(p.byScope, s, p.compute)
}

func cached[K comparable](cache map[K]rtt.Prior, k K, compute func(K) rtt.Prior) rtt.Prior {
	out, known := cache[k]
	if !known {
		if len(cache) == maxCachedPriors {
			clear(cache)
		}
		out = compute(k)
		cache[k] = out
	}
	return out
}

func (p *priors) compute(s rtt.Scope) rtt.Prior {
	if j, found := p.largest(s); found {
		return cached(p.byGroup, j, p.ofGroup)
	}
	return p.ofArea(s.Area)
}

// largest returns the clientGroup that has the most addresses in s.Network. If s.Area is set, only
// addresses in that geographic area count.
func (p *priors) largest(s rtt.Scope) (best clientGroup, found bool) {
	if !s.Network.IsValid() {
		return best, false
	}
	facts, latency := p.folded.ipv6, p.latency.ipv6
	if s.Network.Addr().Is4() {
		facts, latency = p.folded.ipv4, p.latency.ipv4
	}
	clear(p.sizes)
	first, last := keysOf(s.Network.Masked())
	facts.within(first, last, func(located run) {
		if s.Area != (rtt.Area{}) && p.folded.facts[located.value].area() != s.Area {
			return
		}
		latency.within(located.first, located.last, func(r run) {
			j := clientGroup{located.value, r.value}
			if p.sizes[j] += r.size(); !found || p.sizes[j] > p.sizes[best] {
				best, found = j, true
			}
		})
	})
	return best, found
}

func (p *priors) ofGroup(j clientGroup) rtt.Prior {
	known := &p.folded.facts[j.fact]
	out := p.ofViewpoint(known.viewpoint(j.latency, p.degrees))
	out.Area, out.Fixed = known.area(), p.folded.fixed(j, p.latency)
	return out
}

// ofArea returns the default ranking of locations for a geographic area, computed at the mean
// position of the area's addresses.
func (p *priors) ofArea(a rtt.Area) rtt.Prior {
	v := (&fact{geo: a.Code}).viewpoint(0, 0)
	if sum, known := p.centers[a]; known && p.degrees >= 0 {
		v.at, v.located = snap(sum.direction(), p.degrees), true
	}
	out := p.ofViewpoint(v)
	out.Area, out.Fixed = a, len(p.latency.times(v.geo, 0)) > 0
	return out
}

// ofViewpoint ranks the locations for clients at position v. The result includes the expected
// round-trip time and the distance to each location.
func (p *priors) ofViewpoint(v viewpoint) rtt.Prior {
	n := len(p.ranker.places)
	out := rtt.Prior{Ms: make([]float64, n), Km: slices.Repeat([]float64{-1}, n)}
	sites := p.ranker.expect(v.at, v.located, p.latency.times(v.geo, v.latency))
	for _, s := range sites {
		out.Ms[s.id] = s.ms
		if s.modeled {
			out.Km[s.id] = s.km
		}
	}
	out.Rank, _ = order(sites)
	return out
}

// centers returns a vector that points to the mean client position of each area. IPv4 ranges are
// weighted by size. Each IPv6 range counts as one IPv4 /24, because its size says little about the
// number of clients.
func (f *mergedLayers) centers() map[rtt.Area]vector {
	const network = 1.0 / (1 << rtt.NetworkBitsIPv4)
	weights := make([]float64, len(f.facts))
	f.ipv4.within(key{}, lastKey(), func(r run) { weights[r.value] += r.size() / network })
	f.ipv6.within(key{}, lastKey(), func(r run) { weights[r.value]++ })
	out, parents := map[rtt.Area]vector{}, map[routing.GeoCode]routing.GeoCode{}
	for i := range f.facts {
		known := &f.facts[i]
		if weights[i] == 0 || f.overridden(known) {
			continue
		}
		v := known.viewpoint(0, 0)
		if !v.located {
			continue
		}
		at := v.at.vector()
		add := func(a rtt.Area) { out[a] = out[a].plus(at, weights[i]) }
		if known.located {
			add(known.area())
		}
		for code := v.geo; code != ""; code = parents[code] {
			add(rtt.Area{Code: code})
			if _, done := parents[code]; !done {
				parents[code] = code.Parent()
			}
		}
	}
	return out
}

// plus returns v + weight × w.
func (v vector) plus(w vector, weight float64) vector {
	return vector{v.x + weight*w.x, v.y + weight*w.y, v.z + weight*w.z}
}

// direction returns the point on the earth that a vector of any length points to.
func (v vector) direction() Coordinates {
	const degrees = 180 / math.Pi
	return pointOf(Coordinates{math.Atan2(v.z, math.Hypot(v.x, v.y)) * degrees, math.Atan2(v.y, v.x) * degrees}).coordinates()
}

// size returns the fraction of the address space that r covers. It ignores the low 64 bits of the
// addresses.
func (r run) size() float64 { return (float64(r.last.hi-r.first.hi) + 1) / (1 << 64) }
