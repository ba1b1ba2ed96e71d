package dnsserver

import (
	"sync/atomic"

	"github.com/miekg/dns"

	"meridian/routing"
)

// dropReason is the reason for dropping a query without a reply.
type dropReason uint8

const (
	dropUnreadable dropReason = iota // shorter than a header, or a reply itself
	dropLimited                      // over the rate limit
	dropReasons
)

func (r dropReason) String() string {
	return [...]string{"unreadable", "rate_limit"}[r]
}

// limitAction is the action taken on a reply that exceeded the rate limit.
type limitAction uint8

const (
	limitDropped limitAction = iota
	limitSlipped
	limitBadCookie
	limitActions
)

func (a limitAction) String() string { return [...]string{"drop", "slip", "badcookie"}[a] }

// closeReason is why a connection ended.
type closeReason uint8

const (
	closeClient   closeReason = iota // the client closed it, or it was interrupted
	closeIdle                        // no query arrived in time
	closeEvicted                     // closed to make room for another
	closeQueries                     // reached the query limit
	closeUnread                      // the client did not read its replies
	closeShutdown                    // the server is shutting down
	closeReasons
)

func (r closeReason) String() string {
	return [...]string{"client", "idle", "evicted", "queries", "unread", "shutdown"}[r]
}

const (
	rcodeSlots   = 8 // by rcodeSlot
	typeSlots    = 20
	methodSlots  = 6
	reasonSlots  = 7
	scopeSlots   = 129
	lowTypeSlots = 260 // types below have a slot, those above are "other"
)

// countedTypes lists the query types counted by name. The first stands for all
// others.
func countedTypes() [typeSlots]uint16 {
	return [...]uint16{
		0, dns.TypeA, dns.TypeNS, dns.TypeCNAME, dns.TypeSOA, dns.TypePTR, dns.TypeMX, dns.TypeTXT, dns.TypeAAAA, dns.TypeSRV,
		dns.TypeNAPTR, dns.TypeDS, dns.TypeDNSKEY, dns.TypeSVCB, dns.TypeHTTPS, dns.TypeANY, dns.TypeCAA, dns.TypeAXFR, dns.TypeIXFR, dns.TypeHINFO,
	}
}

// countedRcodes lists all response codes.
func countedRcodes() [rcodeSlots]string {
	return [rcodeSlots]string{
		"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED", "BADVERS", "BADCOOKIE",
	}
}

func rcodeSlot(code rcode) int {
	switch code {
	case rcodeBadVers:
		return 6
	case rcodeBadCookie:
		return 7
	}
	return int(code)
}

// counters holds the statistics of one UDP worker or of all TCP workers. Updates are
// cheap because there is little contention, and a scrape reads them concurrently.
type counters struct {
	typeIndex [lowTypeSlots]uint8
	queries   [2][typeSlots][rcodeSlots]atomic.Uint64 // by Transport
	scopes    [2][scopeSlots]atomic.Uint64            // by family: IPv4, IPv6
	decisions [methodSlots][reasonSlots]atomic.Uint64 // by routing.Method and routing.Reason
	dropped   [dropReasons]atomic.Uint64
	limited   [limitActions]atomic.Uint64
	closed    [closeReasons]atomic.Uint64
	explored  atomic.Uint64
	truncated atomic.Uint64
	panics    atomic.Uint64
	octets    [2]atomic.Uint64 // of replies, by Transport
	asked     *sample          // nil if queries are not sampled

	signatures, signingLimited atomic.Uint64
}

func newCounters() *counters {
	c := &counters{}
	for slot, rrtype := range countedTypes() {
		c.typeIndex[rrtype] = uint8(slot)
	}
	return c
}

// newSocketCounters creates the counters for a socket, including the sample of client
// networks.
func newSocketCounters() *counters {
	c := newCounters()
	c.asked = newSample()
	return c
}

// typeSlot returns where queries of a type are counted.
func (c *counters) typeSlot(rrtype uint16) uint8 {
	if int(rrtype) < len(c.typeIndex) {
		return c.typeIndex[rrtype]
	}
	return 0
}

// note counts a finished exchange.
func (c *counters) note(x *exchange) {
	c.queries[x.peer.Transport][c.typeSlot(x.query.rrtype)][rcodeSlot(x.rcode)].Add(1)
	c.octets[x.peer.Transport].Add(uint64(len(x.buf) - x.from))
	if x.truncated() {
		c.truncated.Add(1)
	}
	if x.echoes() {
		family := 0
		if x.query.edns.subnet.addr.Is6() {
			family = 1
		}
		c.scopes[family][x.scope].Add(1)
	}
}

// Queries returns how many queries have been answered.
func (s *Server) Queries() uint64 {
	total := uint64(0)
	for _, c := range s.allCounters() {
		for t := range c.queries {
			for slot := range c.queries[t] {
				for code := range c.queries[t][slot] {
					total += c.queries[t][slot][code].Load()
				}
			}
		}
	}
	return total
}

// countShards is the number of copies of the answer counters, so that workers
// on several cores seldom write to the same memory.
const countShards = 4

// answerCounts counts the answers of a plan's endpoints and locations.
type answerCounts struct {
	plan   *routing.Plan
	shards [countShards]answerShard

	homes   []routing.LocationID // by EndpointID, as in routing.Plan.Homes
	regions int                  // the first so many locations include all homes
}

type answerShard struct {
	endpoints []atomic.Uint64 // by EndpointID
	locations []atomic.Uint64 // by LocationID
	profiles  []atomic.Uint64 // by queried profile, then by LocationID
}

// answerKey names a counter across plans.
type answerKey struct {
	profile  routing.ProfileName // empty for a location
	endpoint routing.EndpointName
	location routing.LocationName
}

// newAnswerCounts returns the counters for a plan. If the plan is unchanged, it returns
// prev. Otherwise, each new counter starts at the value of the counter with the same
// name in prev.
func newAnswerCounts(plan *routing.Plan, prev *View) *answerCounts {
	if prev != nil && prev.counts.plan == plan {
		return prev.counts
	}
	c := &answerCounts{plan: plan}
	if plan == nil {
		return c
	}
	ids := map[routing.LocationName]routing.LocationID{"": routing.NoLocation}
	for i := range plan.Locations {
		ids[plan.Locations[i].Name] = routing.LocationID(i)
	}
	for _, home := range plan.Homes() {
		if c.homes = append(c.homes, ids[home]); home != "" {
			c.regions = max(c.regions, int(ids[home])+1)
		}
	}
	for i := range c.shards {
		c.shards[i].endpoints = makeCounters(len(c.homes))
		c.shards[i].profiles = makeCounters(len(plan.Profiles) * c.regions)
		c.shards[i].locations = makeCounters(len(plan.Locations))
	}
	if prev != nil {
		c.carry(prev.counts)
	}
	return c
}

// makeCounters allocates n counters, padded so that they share no cache line (8
// counters) with another shard.
func makeCounters(n int) []atomic.Uint64 { return make([]atomic.Uint64, n, (n+7)&^7) }

// carry copies the endpoint counts from another plan.
func (c *answerCounts) carry(old *answerCounts) {
	sums := map[answerKey]uint64{}
	old.walkAll(func(key answerKey, of shardCounter) {
		if sum := old.sum(of); sum > 0 {
			sums[key] = sum
		}
	})
	c.walkAll(func(key answerKey, of shardCounter) {
		if sum := sums[key]; sum > 0 {
			of(&c.shards[0]).Store(sum)
		}
	})
}

// count notes an answer to a query for a profile.
func (c *answerCounts) count(s *answerShard, profile routing.ProfileID, set *routing.AnswerSet) {
	c.countLocation(s, profile, set.Location)
	for _, e := range set.Endpoints {
		if int(e) < len(s.endpoints) {
			s.endpoints[e].Add(1)
			c.countLocation(s, profile, c.homes[e])
		}
	}
}

func (c *answerCounts) countLocation(s *answerShard, profile routing.ProfileID, at routing.LocationID) {
	if int(at) < c.regions {
		s.locations[at].Add(1)
		s.profiles[int(profile)*c.regions+int(at)].Add(1)
	}
}

// shardCounter finds one counter in a shard.
type shardCounter func(*answerShard) *atomic.Uint64

func (c *answerCounts) sum(of shardCounter) (sum uint64) {
	for i := range c.shards {
		sum += of(&c.shards[i]).Load()
	}
	return sum
}

// walk calls f for every endpoint and every location of the plan.
func (c *answerCounts) walk(f func(answerKey, shardCounter)) {
	if c.plan == nil {
		return
	}
	id := 0
	for p := range c.plan.Profiles {
		profile := &c.plan.Profiles[p]
		for i := range profile.Endpoints {
			at := id
			id++
			f(answerKey{profile: profile.Name, endpoint: profile.Endpoints[i].Name},
				func(s *answerShard) *atomic.Uint64 { return &s.endpoints[at] })
		}
	}
	for i := range c.plan.Locations {
		f(answerKey{location: c.plan.Locations[i].Name},
			func(s *answerShard) *atomic.Uint64 { return &s.locations[i] })
	}
}

// walkAll is like walk, but also calls f for every profile in every location.
func (c *answerCounts) walkAll(f func(answerKey, shardCounter)) {
	c.walk(f)
	for i := range c.shards[0].profiles {
		f(answerKey{profile: c.plan.Profiles[i/c.regions].Name, location: c.plan.Locations[i%c.regions].Name},
			func(s *answerShard) *atomic.Uint64 { return &s.profiles[i] })
	}
}

// LocationAnswers returns how many answers named each location or an endpoint that belongs to
// it, over all plans with that location since the server started.
func (v *View) LocationAnswers() map[routing.LocationName]uint64 {
	c, out := v.counts, map[routing.LocationName]uint64{}
	for i := range c.shards[0].locations {
		out[c.plan.Locations[i].Name] = c.sum(func(s *answerShard) *atomic.Uint64 { return &s.locations[i] })
	}
	return out
}

// ProfileAnswers is like LocationAnswers, for the queries of one profile. It returns nil if there were none.
func (v *View) ProfileAnswers(id routing.ProfileID) (out map[routing.LocationName]uint64) {
	c := v.counts
	for i := range c.regions {
		if n := c.sum(func(s *answerShard) *atomic.Uint64 { return &s.profiles[int(id)*c.regions+i] }); n > 0 {
			if out == nil {
				out = map[routing.LocationName]uint64{}
			}
			out[c.plan.Locations[i].Name] = n
		}
	}
	return out
}
