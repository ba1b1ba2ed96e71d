package delegation

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/current"
)

// Times of the delegation check.
const (
	zoneCheckAfter = time.Minute // after the start: the other name servers may be starting too
	zoneCheckEvery = 5 * time.Minute
	zoneAskTimeout = 5 * time.Second
	maxParentNS    = 13 // name servers of the parent that are queried
)

const DNSPort = 53

// Checker compares the delegation in the parent zone with what the name
// servers answer.
type Checker struct {
	Options
	stop context.CancelFunc
	done sync.WaitGroup

	mu   sync.Mutex
	last *api.ZoneCheck
	dead string // why validating resolvers answer SERVFAIL for a zone; empty: they resolve it
	lost bool   // some zone is not delegated by any parent
	up   string // the parent zone
}

// Options are what the check needs.
type Options struct {
	Live      func() (*current.Live, error) // what is in service; an api.Unavailable error where nothing is
	Clustered func() bool                   // reports whether all name servers have the same plans
	Resolver  *resolver.Resolver
	Done      func(ok bool) // after each check
	Port      uint16        // port at which name servers are queried; 0: 53
	Local     func() uint16 // port of name servers at loopback addresses; nil, or 0: Port
}

// New makes a checker. It checks on request, and periodically after Start.
func New(o Options) *Checker {
	o.Port = cmp.Or(o.Port, DNSPort)
	if o.Local == nil {
		o.Local = func() uint16 { return 0 }
	}
	return &Checker{Options: o, stop: func() {}}
}

// due reports whether to check without a request: a reserved zone like gtm.test
// is never delegated.
func (z *Checker) due() bool {
	l, err := z.Live()
	return err == nil && slices.ContainsFunc(l.Service.Zones, func(zone dnsserver.Zone) bool { return !reserved(zone.Origin) })
}

// Start checks periodically.
func (z *Checker) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	z.stop = cancel
	z.done.Go(func() {
		timer := time.NewTimer(zoneCheckAfter)
		defer timer.Stop()
		for {
			select {
			case <-timer.C:
				if z.due() {
					z.Check(ctx)
				}
				timer.Reset(zoneCheckEvery)
			case <-ctx.Done():
				return
			}
		}
	})
}

// Shutdown ends a check in progress.
func (z *Checker) Shutdown(context.Context) error {
	z.stop()
	z.done.Wait()
	return nil
}

// Check queries the parents and the name servers of all zones and records
// differences.
func (z *Checker) Check(ctx context.Context) *api.ZoneCheck {
	out := &api.ZoneCheck{At: time.Now().UTC()}
	l, err := z.Live()
	if err != nil {
		return out
	}
	up, dead, lost := "", "", false
	for i := range l.Service.Zones {
		c := &delegation{zone: &l.Service.Zones[i], serial: l.Serial, shared: z.Clustered(), ask: z.Resolver, port: z.Port, local: cmp.Or(z.Local(), z.Port), out: out}
		c.parent(ctx)
		c.servers(ctx)
		if i == 0 {
			up = string(c.up)
		}
		lost = lost || c.lacking > 0 && c.delegating == 0
		if why := c.bogus(); why != "" {
			dead = cmp.Or(dead, why)
			out.Text = slices.Insert(out.Text, 0, why)
		}
	}
	out.OK = len(out.Text) == 0
	z.mu.Lock()
	z.last, z.up, z.dead, z.lost = out, up, dead, lost
	z.mu.Unlock()
	z.Done(out.OK)
	return out
}

// delegation is the check of one zone in progress.
type delegation struct {
	serial uint32 // of the plan in service here
	shared bool   // all name servers have the same plans
	zone   *dnsserver.Zone
	ask    *resolver.Resolver
	port   uint16
	local  uint16       // of name servers at loopback addresses
	up     dnswire.Name // the parent zone
	out    *api.ZoneCheck

	delegating, lacking int // answers of the parent with and without a delegation

	signed   netip.AddrPort // a server of the parent that has a DS record of the zone
	unsigned netip.AddrPort // a name server that has no key for it
}

func (c *delegation) differs(format string, args ...any) {
	c.out.Text = append(c.out.Text, fmt.Sprintf(format, args...))
}

// query queries one server over one transport and records the result.
func (c *delegation) query(ctx context.Context, server netip.AddrPort, role, transport string, name dnswire.Name, rrtype uint16) *resolver.Reply {
	ctx, cancel := context.WithTimeout(ctx, zoneAskTimeout)
	defer cancel()
	r, err := c.ask.Query(ctx, server, transport, name, rrtype, resolver.QueryOptions{EDNS: true})
	if err != nil && transport == "udp" {
		if plain, failed := c.ask.Query(ctx, server, transport, name, rrtype, resolver.QueryOptions{}); failed == nil {
			c.differs("%s answers over udp without EDNS only: something on the way drops queries or replies with EDNS (RFC 6891); look at firewalls and load balancers", server)
			r, err = plain, nil
		}
	}
	p := api.ZoneProbe{Server: server.String(), Role: role, Transport: transport, OK: err == nil}
	if err != nil {
		p.Detail = err.Error()
		c.differs("%s does not answer over %s: %v", server, transport, err)
	} else {
		p.Detail = fmt.Sprintf("%s in %v", r.RcodeName, r.RTT.Round(time.Millisecond))
	}
	c.out.Asked = append(c.out.Asked, p)
	return r
}

// parent finds the parent zone's name servers and compares their delegation.
func (c *delegation) parent(ctx context.Context) {
	servers := c.findParent(ctx)
	for _, server := range servers[:min(len(servers), maxParentNS)] {
		for _, transport := range []string{"udp", "tcp"} {
			if r := c.query(ctx, server, "parent", transport, c.zone.Origin, dnswire.TypeNS); r != nil && !c.aliased(server, transport, r) {
				c.compare(server, transport, r)
			}
		}
		c.findDS(ctx, server)
	}
}

// findParent queries the recursive resolver for the NS records of the names
// above the zone, nearest first.
func (c *delegation) findParent(ctx context.Context) []netip.AddrPort {
	for up := c.zone.Origin.Parent(); ; up = up.Parent() {
		names, err := c.ask.NameServers(ctx, up)
		if err == nil && len(names) > 0 {
			c.up = up
			return c.addresses(ctx, names)
		}
		if up == "." || up == "" {
			why := "no name above it is known to have name servers"
			if err != nil {
				why = err.Error()
			}
			if reserved(c.zone.Origin) {
				why += "; its name is reserved for tests or private networks, and no public zone delegates it"
			}
			c.differs("the parent zone of %s was not found: %s", c.zone.Origin, why)
			return nil
		}
	}
}

// addresses looks up name servers of the parent.
func (c *delegation) addresses(ctx context.Context, names []dnswire.Name) []netip.AddrPort {
	var out []netip.AddrPort
	for _, name := range names {
		a, err := c.ask.Lookup(ctx, name)
		if err != nil && len(a.Addrs) == 0 {
			c.differs("the address of %s, a name server of %s, was not found: %v", name, c.up, err)
		}
		for _, addr := range a.Addrs {
			out = append(out, netip.AddrPortFrom(addr, c.port))
		}
	}
	return out
}

// aliased reports whether a parent has a CNAME or DNAME in place of the
// delegation.
func (c *delegation) aliased(server netip.AddrPort, transport string, r *resolver.Reply) bool {
	i := slices.IndexFunc(r.Answer, func(rr resolver.ReplyRecord) bool { return rr.Type == dnswire.TypeCNAME && rr.Name == c.zone.Origin })
	if i >= 0 {
		c.differs("parent %s (%s) has a CNAME record for %s, to %s: nobody is sent to its name servers; put the records of `meridian zone delegation` in its place",
			server, transport, c.zone.Origin, r.Answer[i].Target)
	}
	return i >= 0
}

// compare compares a parent's delegation with the plan: NS set and glue.
func (c *delegation) compare(server netip.AddrPort, transport string, r *resolver.Reply) {
	glue := map[dnswire.Name][]netip.Addr{}
	for _, rr := range slices.Concat(r.Answer, r.Authority, r.Additional) {
		if rr.Type == dnswire.TypeA || rr.Type == dnswire.TypeAAAA {
			glue[rr.Name] = append(glue[rr.Name], rr.Addr)
		}
	}
	ns, want := c.listed(slices.Concat(r.Answer, r.Authority)), c.planned()
	if len(ns) == 0 {
		c.lacking++
		c.differs("parent %s (%s) does not delegate %s (%s): resolvers find none of its names; put the records of `meridian zone delegation` there",
			server, transport, c.zone.Origin, r.RcodeName)
		return
	}
	c.delegating++
	if !slices.Equal(ns, want) {
		c.differs("parent %s (%s) delegates %s to [%s], the plan lists [%s]", server, transport, c.zone.Origin, strings.Join(ns, " "), strings.Join(want, " "))
	} else if ttl := c.shortest(slices.Concat(r.Answer, r.Authority)); ttl < leastNSTTL {
		c.differs("parent %s (%s) delegates %s with a TTL of %d s: resolvers come back to it all the time; want %d, at least %d",
			server, transport, c.zone.Origin, ttl, current.NSTTL, leastNSTTL)
	}
	for _, s := range c.zone.NameServers {
		if s.Name.IsSubdomainOf(c.zone.Origin) && len(r.Authority) > 0 {
			c.compareGlue(server, transport, s.Name, glue[s.Name], s.Addresses)
		}
	}
}

func (c *delegation) compareGlue(server netip.AddrPort, transport string, name dnswire.Name, got, want []netip.Addr) {
	got, want = slices.SortedFunc(slices.Values(got), netip.Addr.Compare), slices.SortedFunc(slices.Values(want), netip.Addr.Compare)
	if !slices.Equal(got, want) {
		c.differs("parent %s (%s) has glue %v for %s, the plan lists %v", server, transport, got, name, want)
	}
}

// servers queries every listed name server for the SOA and NS records.
func (c *delegation) servers(ctx context.Context) {
	for _, s := range c.zone.NameServers {
		addrs := s.Addresses
		if len(addrs) == 0 {
			a, err := c.ask.Lookup(ctx, s.Name)
			if err != nil {
				c.differs("the address of name server %s was not found: %v", s.Name, err)
			}
			addrs = a.Addrs
		}
		for _, addr := range addrs {
			port := c.port
			if addr.IsLoopback() {
				port = c.local
			}
			for _, transport := range []string{"udp", "tcp"} {
				c.server(ctx, netip.AddrPortFrom(addr, port), transport)
			}
		}
	}
}

// server queries a name server for the SOA record and, if it has one, for the
// NS records, which must match the plan too.
func (c *delegation) server(ctx context.Context, server netip.AddrPort, transport string) {
	r := c.query(ctx, server, "nameServer", transport, c.zone.Origin, dnswire.TypeSOA)
	switch {
	case r == nil:
		return
	case !r.AA:
		c.differs("%s (%s) does not answer with authority for %s: %s", server, transport, c.zone.Origin, r.RcodeName)
		return
	}
	i := slices.IndexFunc(r.Answer, func(rr resolver.ReplyRecord) bool { return rr.Type == dnswire.TypeSOA })
	if i < 0 {
		c.differs("%s (%s) has no SOA record of %s", server, transport, c.zone.Origin)
		return
	}
	serial := r.Answer[i].Serial
	c.out.Asked[len(c.out.Asked)-1].Detail += fmt.Sprintf(", plan %d", serial)
	if c.shared && serial != c.serial { // without a cluster, each node numbers its plans by itself
		c.differs("%s (%s) serves plan %d, this node %d", server, transport, serial, c.serial)
	}
	if transport == "udp" {
		c.findKey(ctx, server)
	}
	if r = c.query(ctx, server, "nameServer", transport, c.zone.Origin, dnswire.TypeNS); r == nil {
		return
	}
	if got, want := c.listed(r.Answer), c.planned(); !slices.Equal(got, want) {
		c.differs("%s (%s) lists [%s] for %s, the plan [%s]", server, transport, strings.Join(got, " "), c.zone.Origin, strings.Join(want, " "))
	}
}

// listed returns the name servers of the zone among records, sorted.
func (c *delegation) listed(records []resolver.ReplyRecord) []string {
	var out []string
	for _, rr := range records {
		if rr.Type == dnswire.TypeNS && rr.Name == c.zone.Origin {
			out = append(out, string(rr.Target))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// shortest returns the smallest TTL of the zone's NS records among records, seconds.
func (c *delegation) shortest(records []resolver.ReplyRecord) uint32 {
	ttl := uint32(current.NSTTL)
	for _, rr := range records {
		if rr.Type == dnswire.TypeNS && rr.Name == c.zone.Origin {
			ttl = min(ttl, rr.TTL)
		}
	}
	return ttl
}

// planned returns the name servers of the plan, sorted.
func (c *delegation) planned() []string {
	var out []string
	for _, s := range c.zone.NameServers {
		out = append(out, string(s.Name))
	}
	slices.Sort(out)
	return out
}

// CheckZone implements admin.ZoneSource.
func (z *Checker) CheckZone(ctx context.Context) (api.ZoneCheck, error) {
	if _, err := z.Live(); err != nil {
		return api.ZoneCheck{}, err
	}
	return *z.Check(ctx), nil
}

// Zone implements admin.ZoneSource.
func (z *Checker) Zone(context.Context) (api.Zone, error) {
	l, err := z.Live()
	if err != nil {
		return api.Zone{}, err
	}
	main := &l.Service.Zones[0]
	z.mu.Lock()
	defer z.mu.Unlock()
	out := api.Zone{Name: string(main.Origin), Parent: z.up, Serial: l.Serial, Check: z.last}
	for _, zone := range l.Service.Zones {
		out.Lines = append(out.Lines, current.DelegationLines(zone)...)
	}
	for _, s := range main.NameServers {
		ns := api.NS{Name: string(s.Name)}
		for _, a := range s.Addresses {
			ns.Addresses = append(ns.Addresses, a.String())
		}
		out.NameServers = append(out.NameServers, ns)
	}
	return out, nil
}

// leastNSTTL is the TTL of a delegation, in seconds, below which it is reported
// as a problem.
const leastNSTTL = 60

// Problems reports a delegation that differs from the plan.
func (z *Checker) Problems() []api.Problem {
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.last == nil || z.last.OK {
		return nil
	}
	if z.dead != "" {
		return []api.Problem{{Severity: "critical", Code: "delegation_bogus", Subject: "zone", Text: z.dead, Since: &z.last.At}}
	}
	severity := "warning"
	if z.lost {
		severity = "critical"
	}
	return []api.Problem{{
		Severity: severity, Code: "delegation_differs", Subject: "zone", Text: z.last.Text[0], Since: &z.last.At,
	}}
}
