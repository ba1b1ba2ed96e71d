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
	key  scopeKey
	area areaKey   // where the clients are
	seen timestamp // when the clients were last seen

	times   []series
	changed bool // times have changed since the last step

	members   []*clients                    // set only for a group
	restored  bool                          // the group was restored from a table, and has had no members since
	resolvers [maxResolvers]resolverContact // the resolvers that a network uses, most recent first

	traffic float32 // number of recent samples, capped by step.weigh
	weight  float32 // traffic that counts against Conditions.MaxShift when this entry changes location

	prefer  ranking
	waiting bool
	route   ranking // the preferred locations, followed by those inherited from enclosing entries
	routed  bool    // true once route has been computed

	moves, reorders damper     // moves delays repeated changes of the top location; reorders does so for the lower ranks
	left            locationID // the location that the clients last moved away from
	leftAt          timestamp

	exploration exploration
}

// resolverContact is a resolver that a network has used.
type resolverContact struct {
	network prefixKey
	seen    timestamp
}

func (c *clients) isGroup() bool { return c.key.kind != KindNetwork }

// isPostedRange reports whether the entry is a geographic code or a prefix wider than a /24 (IPv6:
// /48). Such entries come only from samples posted to the API.
func (c *clients) isPostedRange() bool { return !c.isGroup() && !c.key.prefix.isNetwork() }

// active reports whether c should be included in the published table.
func (c *clients) active() bool {
	if !c.prefer.empty() || c.waiting {
		return true
	}
	return len(c.times) > 0 && (!c.isGroup() || c.restored || len(c.members) >= minMembers)
}

// seriesTo returns the series for a location, or nil.
func (c *clients) seriesTo(location locationID) *series {
	for i := range c.times {
		if c.times[i].location == location {
			return &c.times[i]
		}
	}
	return nil
}

// open returns the series for a location, creating it if necessary. If the list is full, the new
// series replaces that of the slowest location.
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
	c.times = slices.Concat(c.times, []series{{location: location}}) // append would reserve spare room
	return &c.times[len(c.times)-1]
}

// busiest returns the series of the location that the clients use most. c.times must not be empty.
func (c *clients) busiest() *series {
	best := &c.times[0]
	for i := 1; i < len(c.times) && !c.isGroup(); i++ { // a group's first series is always its busiest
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

// samples returns the number of samples that the times are computed from.
func (c *clients) samples() (n int) {
	for i := range c.times {
		n += int(c.times[i].samples)
	}
	return n
}

// useResolver makes a resolver the most recent one of a network.
func (c *clients) useResolver(network prefixKey, now timestamp) {
	i := slices.IndexFunc(c.resolvers[:], func(r resolverContact) bool { return r.network == network })
	if i < 0 {
		i, c.changed = maxResolvers-1, true
	}
	copy(c.resolvers[1:], c.resolvers[:i])
	c.resolvers[0] = resolverContact{network, now}
}
