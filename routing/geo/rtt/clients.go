package rtt

import (
	"cmp"
	"slices"
)

const (
	maxSeries    = 16 // maximum number of measured locations per network
	maxResolvers = 2  // maximum number of resolvers remembered per network
)

// clients is the estimator's state for one table entry. An entry is either a single network with
// its own samples, or a group of networks.
type clients struct {
	key scopeKey
	// area is the geographic area that the clients are in.
	area areaKey
	seen timestamp // when the clients were last seen

	times []series
	// changed is true if the measurements, resolvers or members have changed since the last call to
	// Estimator.Step.
	changed bool

	// members lists the networks or address blocks that make up a group. It is nil for a network.
	members []*clients
	// restored is true for a group that was loaded from a saved table and has not been given any
	// members since.
	restored bool
	// resolvers lists the DNS resolvers that a network uses, the most recent first.
	resolvers [maxResolvers]resolverContact

	// traffic is the number of recent samples, which serves as a measure of traffic volume.
	// step.weigh caps it for the busiest network.
	traffic float32
	// weight is the amount of traffic, in samples, that moves when these clients switch to another
	// location. It counts against the rate limit Conditions.MaxShift.
	weight float32

	prefer  ranking
	waiting bool
	// route lists the locations in prefer, followed by those inherited from broader entries such as
	// the clients' address block.
	route  ranking
	routed bool // true once route has been computed

	// moves delays repeated changes of the clients' first-choice location. reorders delays repeated
	// changes to the order of their other locations.
	moves, reorders damper
	// left is the clients' previous first-choice location, and leftAt is when they moved away from
	// it.
	left   locationID
	leftAt timestamp

	exploration exploration
}

// resolverContact is a resolver that a network has used.
type resolverContact struct {
	network prefixKey
	seen    timestamp
}

func (c *clients) isGroup() bool { return c.key.kind != KindNetwork }

// isPostedRange reports whether c holds samples for a whole geographic code, or for a prefix wider
// than a /24 (IPv6: /48). Gateways do not produce these samples; they can only be posted to the
// API.
func (c *clients) isPostedRange() bool { return !c.isGroup() && !c.key.prefix.isNetwork() }

// active reports whether c should be included in the published table.
func (c *clients) active() bool {
	if !c.prefer.empty() || c.waiting {
		return true
	}
	return len(c.times) > 0 && (!c.isGroup() || c.restored || len(c.members) >= minMembers)
}

// seriesTo returns the clients' measurements of a location, or nil if there are none.
func (c *clients) seriesTo(location locationID) *series {
	for i := range c.times {
		if c.times[i].location == location {
			return &c.times[i]
		}
	}
	return nil
}

// open returns the clients' measurements of a location, adding an empty series if there are none.
// If c.times is full, the new series replaces that of the slowest location.
func (c *clients) open(location locationID) *series {
	if s := c.seriesTo(location); s != nil {
		return s
	}
	if len(c.times) == maxSeries {
		slowest := slices.MaxFunc(c.times, func(a, b series) int { return cmp.Compare(a.ms, b.ms) })
		s := c.seriesTo(slowest.location)
		*s = series{location: location}
		return s
	}
	// Use Concat to save memory, because append would allocate spare capacity.
	c.times = slices.Concat(c.times, []series{{location: location}})
	return &c.times[len(c.times)-1]
}

// busiest returns the measurements of the location that the clients use most. c.times must not be
// empty.
func (c *clients) busiest() *series {
	best := &c.times[0]
	// A group needs no search, because it stores its most used location first.
	for i := 1; i < len(c.times) && !c.isGroup(); i++ {
		t := &c.times[i]
		if cmp.Or(cmp.Compare(t.count, best.count), cmp.Compare(t.updated, best.updated), cmp.Compare(best.ms, t.ms)) > 0 {
			best = t
		}
	}
	return best
}

// count returns the number of a network's recent samples.
func (c *clients) count() (n float32) {
	for i := range c.times {
		n += c.times[i].count
	}
	return n
}

// samples returns the number of samples on which the current round-trip estimates are based, summed
// over all locations.
func (c *clients) samples() (n int) {
	for i := range c.times {
		n += int(c.times[i].samples)
	}
	return n
}

// useResolver records that the clients have just used a DNS resolver in the given network. If
// c.resolvers is full, the least recently used resolver is dropped.
func (c *clients) useResolver(network prefixKey, now timestamp) {
	i := slices.IndexFunc(c.resolvers[:], func(r resolverContact) bool { return r.network == network })
	if i < 0 {
		i, c.changed = maxResolvers-1, true
	}
	copy(c.resolvers[1:], c.resolvers[:i])
	c.resolvers[0] = resolverContact{network, now}
}
