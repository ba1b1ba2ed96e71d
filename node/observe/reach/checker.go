package reach

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/declare/delegation"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Interval is how often Check should run.
const Interval = 10 * time.Second

const timeout = 2 * time.Second

// callReached returns the name servers in other locations that answered a node's last queries.
const callReached rpc.Method[rpc.None, []netip.Addr] = "reachedNameServers"

// Options configures a Checker.
type Options struct {
	Location routing.LocationName
	Live     func() *snapshot.Live // returns the active snapshot, or nil if there is none yet
	Peers    members.Peers
	Dial     resolver.Dial // defaults to the host's network
	// Cached returns the known addresses of a name server that has none in the plan.
	Cached func(dnswire.Name) (resolver.Answer, bool)
}

// Checker queries the name servers of other locations.
type Checker struct {
	opts     Options
	servers  []*server // only Check uses it
	reached  atomic.Pointer[[]netip.Addr]
	problems atomic.Pointer[[]api.Problem]
}

// New returns a Checker. It sends queries only in Check.
func New(o Options) *Checker {
	c := &Checker{opts: o}
	c.reached.Store(new([]netip.Addr))
	c.problems.Store(new([]api.Problem))
	callReached.Handle(o.Peers, func(context.Context, cluster.NodeID, rpc.None) ([]netip.Addr, error) {
		return *c.reached.Load(), nil
	})
	return c
}

// Problems reports the name servers that the last Check found to be unreachable.
func (c *Checker) Problems() []api.Problem { return *c.problems.Load() }

// Check queries each name server once. It must not be called concurrently.
func (c *Checker) Check(ctx context.Context) {
	l := c.opts.Live()
	if l == nil {
		return
	}
	c.servers = c.list(l)
	rpc.Each(c.servers, func(s *server) (rpc.None, error) {
		c.query(ctx, s, l.Serial)
		return rpc.None{}, nil
	})
	var reached []netip.Addr
	for _, s := range c.servers {
		if s.answering && s.location != "" {
			reached = append(reached, s.addr.Addr())
		}
	}
	c.reached.Store(&reached)
	var problems []api.Problem
	witnesses := c.witnesses(ctx)
	for _, s := range c.servers {
		if blocked(s, c.servers, witnesses) {
			problems = append(problems, s.problem())
		}
	}
	c.problems.Store(&problems)
}

// list returns the name servers to query, with their earlier results. It leaves out those of this
// location, which NAT may hide from this node.
func (c *Checker) list(l *snapshot.Live) (out []*server) {
	nodes := slices.DeleteFunc(c.opts.Peers.Registered(), func(r members.Registration) bool { return !r.Has(intent.RoleDNS) })
	if !slices.ContainsFunc(nodes, func(r members.Registration) bool { return r.Place != c.opts.Location }) {
		return nil
	}
	gossip := c.opts.Peers.Gossip()
	running := func(r members.Registration) bool {
		return r.State == intent.Active && (r.ID == c.opts.Peers.ID() || gossip[r.ID].State == cluster.Alive)
	}
	for _, s := range c.planned(l) {
		owners := slices.DeleteFunc(slices.Clone(nodes), func(r members.Registration) bool { return !r.HasAddress(s.addr.Addr()) })
		if slices.ContainsFunc(owners, func(r members.Registration) bool { return r.Place == c.opts.Location }) ||
			len(owners) == 0 && delegation.NeverPublic(s.zone) { // the address may be a placeholder
			continue
		}
		if i := slices.IndexFunc(c.servers, func(o *server) bool { return o.addr == s.addr }); i >= 0 {
			s.answered, s.failures = c.servers[i].answered, c.servers[i].failures
		}
		// A lost node is reported as such. An address without a known owner may belong to any node.
		lost := slices.ContainsFunc(nodes, func(r members.Registration) bool { return !running(r) })
		if len(owners) > 0 {
			s.location, lost = owners[0].Place, !slices.ContainsFunc(owners, running)
		}
		if lost {
			s.failures = 0
		}
		out = append(out, s)
	}
	return out
}

// LeftToOthers reports whether a is a public address of this location, which NAT may hide from this
// node, and other locations check it.
func (c *Checker) LeftToOthers(a netip.Addr) bool {
	nodes := c.opts.Peers.Registered()
	isOther := func(r members.Registration) bool { return r.Place != c.opts.Location }
	isOwner := func(r members.Registration) bool { return !isOther(r) && r.HasAddress(a) }
	return a.IsGlobalUnicast() && !a.IsPrivate() && slices.ContainsFunc(nodes, isOwner) && slices.ContainsFunc(nodes, isOther)
}

// planned returns each address of the plan's name servers once.
func (c *Checker) planned(l *snapshot.Live) (out []*server) {
	seen := map[netip.Addr]bool{}
	for i := range l.Service.Zones {
		zone := &l.Service.Zones[i]
		for _, ns := range zone.NameServers {
			if len(ns.Addresses) == 0 {
				known, _ := c.opts.Cached(ns.Name)
				ns.Addresses = known.Addrs
			}
			for _, a := range ns.Addresses {
				if !seen[a] {
					seen[a] = true
					out = append(out, &server{name: ns.Name, addr: netip.AddrPortFrom(a, delegation.DNSPort), zone: zone.Origin})
				}
			}
		}
	}
	return out
}

// query sends one query. It is for the SOA record and has no EDNS, so that the server does not take
// it for a resolver's.
func (c *Checker) query(ctx context.Context, s *server, serial uint32) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client := resolver.Client{Timeout: timeout, Dial: c.opts.Dial}
	reply, err := client.Query(ctx, s.addr, "udp", s.zone, dnswire.TypeSOA, resolver.QueryOptions{})
	failure, _ := errors.AsType[*resolver.Error](err)
	switch {
	case err == nil:
		samePlan := slices.ContainsFunc(reply.Answer, func(r resolver.ReplyRecord) bool { return r.Serial == serial })
		s.answering, s.failures = true, 0
		s.answered = s.answered || s.location != "" || samePlan
	case failure != nil && failure.NoRoute:
		s.failures = 0
	default:
		s.failures++
	}
}

// witnesses asks the other nodes for their results, if a name server has missed enough queries.
func (c *Checker) witnesses(ctx context.Context) (out []witness) {
	if !slices.ContainsFunc(c.servers, func(s *server) bool { return s.failures >= failuresToReport }) {
		return nil
	}
	others := slices.DeleteFunc(c.opts.Peers.Registered(), func(r members.Registration) bool { return r.ID == c.opts.Peers.ID() })
	replies, _ := members.CallAll(ctx, c.opts.Peers, others, callReached, rpc.None{}, timeout, nil)
	for _, r := range others {
		out = append(out, witness{r.Place, replies[r.Name]})
	}
	return out
}

func (s *server) problem() api.Problem {
	where := ""
	if s.location != "" {
		where = " in " + string(s.location)
	}
	return api.NewProblem(catalogue.NameServerUnreachable, "nameServer/"+s.addr.Addr().String(),
		"name server %s%s does not answer queries at %s, although its node is running; "+
			"check that firewalls allow UDP port 53 to that address, and from this node", s.name, where, s.addr)
}
