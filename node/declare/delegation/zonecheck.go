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
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/state/snapshot"
)

// Timing and limits of the delegation check.
const (
	zoneCheckAfter = time.Minute // delay of the first check, because the other name servers may be starting too
	zoneCheckEvery = 5 * time.Minute
	zoneCheckRetry = 30 * time.Second // after a failure, so that status clears soon after a name server returns
	queryTimeout   = 5 * time.Second
	maxParentNS    = 13 // maximum number of the parent's name servers to query
)

// DNSPort is the standard port of DNS.
const DNSPort = 53

// Checker compares the delegation in the parent zone, and the answers of the name
// servers, with the plan.
type Checker struct {
	opts Options
	stop context.CancelFunc
	done sync.WaitGroup

	mu          sync.Mutex
	last        *api.ZoneCheck
	brokenTrust string // why validating resolvers answer SERVFAIL for a zone; empty if they do not
	undelegated bool   // whether some zone is not delegated by any of its parent's servers
	parentZone  string // the parent of the first zone
}

// Options configures a Checker.
type Options struct {
	Live      func() (*snapshot.Live, error) // returns the active snapshot, or an api.Unavailable error if there is none yet
	Clustered bool                           // whether all name servers share the same plan versions
	Resolver  *resolver.Resolver
	Done      func(ok bool) // called after each check
	Port      uint16        // the port on which name servers are queried; 53 if zero
	Local     func() uint16 // returns the port for name servers on loopback addresses; Port is used if it is nil or returns 0

	// LeftToOthers reports whether other locations check a name server that NAT may hide from this
	// node. It may be nil.
	LeftToOthers func(netip.Addr) bool
	// CAAIdentity is required by CheckZone if the plan has certificates.
	CAAIdentity CAAIdentity
}

// New returns a Checker. It checks on request and, after Start, periodically. The periodic check runs
// every five minutes, and sooner after a failure.
func New(o Options) *Checker {
	o.Port = cmp.Or(o.Port, DNSPort)
	if o.Local == nil {
		o.Local = func() uint16 { return 0 }
	}
	return &Checker{opts: o, stop: func() {}}
}

// due reports whether a periodic check is useful. It is not if all zones are reserved,
// like gtm.test, because those are never delegated.
func (z *Checker) due() bool {
	l, err := z.opts.Live()
	return err == nil && slices.ContainsFunc(l.Service.Zones, func(zone dnsserver.Zone) bool { return !reserved(zone.Origin) })
}

// Start starts the periodic checks.
// They run every five minutes, or every 30 seconds while they fail.
func (z *Checker) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	z.stop = cancel
	z.done.Go(func() {
		for pause := zoneCheckAfter; backoff.Sleep(ctx.Done(), pause); {
			pause = zoneCheckEvery
			if z.due() && !z.check(ctx, true).OK {
				pause = zoneCheckRetry
			}
		}
	})
}

// Shutdown stops the periodic checks and cancels one that is in progress.
func (z *Checker) Shutdown(context.Context) error {
	z.stop()
	z.done.Wait()
	return nil
}

// Check queries the parents and the name servers of all zones, and records how they
// differ from the plan.
func (z *Checker) Check(ctx context.Context) *api.ZoneCheck { return z.check(ctx, false) }

func (z *Checker) check(ctx context.Context, periodic bool) *api.ZoneCheck {
	out := &api.ZoneCheck{At: time.Now().UTC()}
	l, err := z.opts.Live()
	if err != nil {
		return out
	}
	up, dead, lost := "", "", false
	for i := range l.Service.Zones {
		c := &zoneCheck{checker: z, zone: &l.Service.Zones[i], serial: l.Serial, periodic: periodic, out: out}
		if c.zone.Sources == nil || c.zone.Signed { // a private zone needs no delegation
			c.checkParent(ctx, l.Service.Zones)
		}
		c.checkServers(ctx)
		c.checkTrust(ctx)
		if i == 0 {
			up = string(c.parentZone)
		}
		lost = lost || c.notDelegating > 0 && c.delegating == 0
		if len(c.bogus) > 0 {
			dead = cmp.Or(dead, c.bogus[0])
			out.Text = slices.Insert(out.Text, 0, c.bogus...)
		}
	}
	out.OK = len(out.Text) == 0
	z.mu.Lock()
	z.last, z.parentZone, z.brokenTrust, z.undelegated = out, up, dead, lost
	z.mu.Unlock()
	z.opts.Done(out.OK)
	return out
}

// zoneCheck holds the state of a running check of one zone.
type zoneCheck struct {
	serial     uint32 // the serial of this node's active plan
	periodic   bool   // the check was not requested by an operator
	checker    *Checker
	zone       *dnsserver.Zone
	parentZone dnswire.Name // the parent zone
	out        *api.ZoneCheck

	delegating, notDelegating int  // the number of the parent's answers with and without a delegation
	differs                   bool // there are findings about the delegation

	ds            ParentDS
	authoritative []netip.AddrPort // the name servers that serve the zone
	expiring      []netip.AddrPort // those already reported for a signature that expires soon
	bogus         []string         // the findings that make DNSSEC validation fail
}

func (c *zoneCheck) addNote(format string, args ...any) {
	c.out.Notes = append(c.out.Notes, fmt.Sprintf(format, args...))
}

func (c *zoneCheck) addFinding(format string, args ...any) {
	c.out.Text = append(c.out.Text, fmt.Sprintf(format, args...))
}

// query queries one server over one transport and records the result.
func (c *zoneCheck) query(ctx context.Context, server netip.AddrPort, role, transport string, name dnswire.Name, rrtype uint16) *resolver.Reply {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	r, err := c.checker.opts.Resolver.Query(ctx, server, transport, name, rrtype, resolver.QueryOptions{EDNS: true})
	if role == "parent" && noRoute(err) { // findDS reports it, unless this host merely lacks the IP version
		return nil
	}
	if err != nil && transport == "udp" {
		if plain, failed := c.checker.opts.Resolver.Query(ctx, server, transport, name, rrtype, resolver.QueryOptions{}); failed == nil {
			c.addFinding("%s answers over UDP only without EDNS (RFC 6891); check whether a firewall or load balancer drops EDNS packets", server)
			r, err = plain, nil
		}
	}
	if left := c.checker.opts.LeftToOthers; err != nil && left != nil && left(server.Addr()) {
		c.addNote("%s is in this location and does not answer over %s from here, as is usual behind NAT; "+
			"to check it, run `meridian zone check` in another location", server, transport)
		return nil
	}
	if err == nil && c.zone.Sources != nil && r.RcodeName == "REFUSED" {
		c.addNote("%s refuses queries for %s over %s from here, as is expected outside allowedSources", server, name, transport)
		return nil
	}
	p := api.ZoneProbe{Server: server.String(), Role: role, Transport: transport, OK: err == nil}
	if err != nil {
		p.Detail = err.Error()
		c.addFinding("%s does not answer over %s: %v; check that the server is running and that no firewall blocks it", server, transport, err)
	} else {
		p.Detail = fmt.Sprintf("%s in %v", r.RcodeName, r.RTT.Round(time.Millisecond))
	}
	c.out.Asked = append(c.out.Asked, p)
	return r
}

// checkParent finds the name servers of the parent zone and compares their delegation
// with the plan.
func (c *zoneCheck) checkParent(ctx context.Context, zones []dnsserver.Zone) {
	up, err := c.checker.findParent(ctx, c.zone.Origin)
	if c.zone.Signed || enclosingZone(zones, c.zone.Origin) != nil { // check the parent on which key changes depend
		if p, failed := c.checker.ParentDS(ctx, c.zone.Origin); failed == nil || p.Own {
			up, err = p.source, nil
		}
	}
	if err != nil {
		c.addFinding("%v", err)
		return
	}
	c.parentZone = up.zone
	before := len(c.out.Text)
	servers := up.addrs()
	for _, h := range up.hosts {
		if h.err != nil {
			c.addFinding("cannot look up %s, a name server of %s: %v", h.name, up.zone, h.err)
		}
	}
	if len(servers) > maxParentNS {
		c.addNote("only the first %d of the %d name server addresses of %s were asked for the delegation",
			maxParentNS, len(servers), up.zone)
	}
	for _, server := range servers[:min(len(servers), maxParentNS)] {
		for _, transport := range []string{"udp", "tcp"} {
			if r := c.query(ctx, server, "parent", transport, c.zone.Origin, dnswire.TypeNS); r != nil && !c.aliased(server, transport, r) {
				c.compare(server, transport, r)
			}
		}
	}
	c.differs = len(c.out.Text) > before
	c.findDS(ctx, up, !c.differs) // do not report a faulty server twice
}

// aliased reports whether a parent has a CNAME or DNAME in place of the
// delegation.
func (c *zoneCheck) aliased(server netip.AddrPort, transport string, r *resolver.Reply) bool {
	i := slices.IndexFunc(r.Answer, func(rr resolver.ReplyRecord) bool { return rr.Type == dnswire.TypeCNAME && rr.Name == c.zone.Origin })
	if i >= 0 {
		c.addFinding("parent %s (%s) has a CNAME record from %s to %s instead of a delegation; replace it with the records that `meridian zone delegation` prints",
			server, transport, c.zone.Origin, r.Answer[i].Target)
	}
	return i >= 0
}

// compare compares the NS and glue records of a parent's delegation with the plan.
func (c *zoneCheck) compare(server netip.AddrPort, transport string, r *resolver.Reply) {
	glue := map[dnswire.Name][]netip.Addr{}
	for _, rr := range slices.Concat(r.Answer, r.Authority, r.Additional) {
		if rr.Type == dnswire.TypeA || rr.Type == dnswire.TypeAAAA {
			glue[rr.Name] = append(glue[rr.Name], rr.Addr)
		}
	}
	ns, want := c.listed(slices.Concat(r.Answer, r.Authority)), c.planned()
	if len(ns) == 0 && c.zone.Sources != nil {
		return
	}
	if len(ns) == 0 {
		c.notDelegating++
		c.addFinding("parent %s (%s) does not delegate %s (%s), so resolvers cannot find its names; add the records that `meridian zone delegation` prints to the parent zone",
			server, transport, c.zone.Origin, r.RcodeName)
		return
	}
	c.delegating++
	if !slices.Equal(ns, want) {
		c.addFinding("parent %s (%s) delegates %s to [%s], but the plan lists [%s]; update the NS records in the parent zone, or nameServers in the plan", server, transport, c.zone.Origin, strings.Join(ns, " "), strings.Join(want, " "))
	} else if ttl := c.minTTL(slices.Concat(r.Answer, r.Authority)); ttl < minNSTTL {
		c.addFinding("parent %s (%s) delegates %s with a TTL of %d s, so resolvers query the parent very often; raise the TTL to %d s (at least %d s)",
			server, transport, c.zone.Origin, ttl, snapshot.NSTTL, minNSTTL)
	}
	for _, s := range c.zone.NameServers {
		if s.Name.IsSubdomainOf(c.zone.Origin) && len(r.Authority) > 0 {
			c.compareGlue(server, transport, s.Name, glue[s.Name], s.Addresses)
		}
	}
}

func (c *zoneCheck) compareGlue(server netip.AddrPort, transport string, name dnswire.Name, got, want []netip.Addr) {
	got, want = slices.SortedFunc(slices.Values(got), netip.Addr.Compare), slices.SortedFunc(slices.Values(want), netip.Addr.Compare)
	if !slices.Equal(got, want) {
		c.addFinding("parent %s (%s) has glue %v for %s, but the plan lists %v; update the glue records in the parent zone, or nameServers in the plan", server, transport, got, name, want)
	}
}

// checkServers checks every name server that the plan lists.
func (c *zoneCheck) checkServers(ctx context.Context) {
	for _, h := range c.checker.hosts(ctx, c.zone.NameServers, c.checker.localPort()) {
		if h.err != nil {
			c.addFinding("cannot look up name server %s: %v", h.name, h.err)
		}
		for _, server := range h.addrs {
			for _, transport := range []string{"udp", "tcp"} {
				c.checkServer(ctx, server, transport)
			}
		}
	}
}

// checkServer queries a name server for the SOA record and then for the NS records, and
// compares both with the plan.
func (c *zoneCheck) checkServer(ctx context.Context, server netip.AddrPort, transport string) {
	r := c.query(ctx, server, "nameServer", transport, c.zone.Origin, dnswire.TypeSOA)
	switch {
	case r == nil:
		return
	case !r.AA:
		c.addFinding("%s (%s) is not authoritative for %s (%s); check that this address belongs to a Meridian node that serves the zone", server, transport, c.zone.Origin, r.RcodeName)
		return
	}
	i := slices.IndexFunc(r.Answer, func(rr resolver.ReplyRecord) bool { return rr.Type == dnswire.TypeSOA })
	if i < 0 {
		c.addFinding("%s (%s) has no SOA record for %s; check that this address belongs to a Meridian node that serves the zone", server, transport, c.zone.Origin)
		return
	}
	serial := r.Answer[i].Serial
	c.out.Asked[len(c.out.Asked)-1].Detail += fmt.Sprintf(", plan %d", serial)
	if c.checker.opts.Clustered && serial != c.serial { // standalone nodes number their plans independently
		c.addFinding("%s (%s) serves plan %d, but this node serves plan %d; if this persists, run `meridian status` on that node", server, transport, serial, c.serial)
	}
	if !slices.Contains(c.authoritative, server) {
		c.authoritative = append(c.authoritative, server)
	}
	if r = c.query(ctx, server, "nameServer", transport, c.zone.Origin, dnswire.TypeNS); r == nil {
		return
	}
	if got, want := c.listed(r.Answer), c.planned(); !slices.Equal(got, want) {
		c.addFinding("%s (%s) lists the name servers [%s] for %s, but the plan lists [%s]; check that it serves the current plan", server, transport, strings.Join(got, " "), c.zone.Origin, strings.Join(want, " "))
	}
}

// listed returns the sorted targets of the zone's NS records in records.
func (c *zoneCheck) listed(records []resolver.ReplyRecord) []string {
	var out []string
	for _, rr := range records {
		if rr.Type == dnswire.TypeNS && rr.Name == c.zone.Origin {
			out = append(out, string(rr.Target))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// minTTL returns the smallest TTL, in seconds, of the zone's NS records in records.
func (c *zoneCheck) minTTL(records []resolver.ReplyRecord) uint32 {
	ttl := uint32(snapshot.NSTTL)
	for _, rr := range records {
		if rr.Type == dnswire.TypeNS && rr.Name == c.zone.Origin {
			ttl = min(ttl, rr.TTL)
		}
	}
	return ttl
}

// planned returns the name servers of the plan, sorted.
func (c *zoneCheck) planned() []string {
	var out []string
	for _, s := range c.zone.NameServers {
		out = append(out, string(s.Name))
	}
	slices.Sort(out)
	return out
}

// CheckZone implements admin.ZoneSource.
func (z *Checker) CheckZone(ctx context.Context) (api.ZoneCheck, error) {
	l, err := z.opts.Live()
	if err != nil {
		return api.ZoneCheck{}, err
	}
	hosts := make(chan *api.HostChecks, 1)
	go func() { hosts <- z.checkHosts(ctx, l) }()
	out := *z.Check(ctx)
	out.Hosts = <-hosts
	return out, nil
}

// Zone implements admin.ZoneSource.
func (z *Checker) Zone(context.Context) (api.Zone, error) {
	l, err := z.opts.Live()
	if err != nil {
		return api.Zone{}, err
	}
	main := &l.Service.Zones[0]
	z.mu.Lock()
	defer z.mu.Unlock()
	out := api.Zone{Name: string(main.Origin), Parent: z.parentZone, Serial: l.Serial, Signed: main.Signed, Check: z.last}
	for _, zone := range l.Service.Zones {
		out.Lines = append(out.Lines, snapshot.DelegationLines(zone)...)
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

// minNSTTL is the lowest TTL of a delegation, in seconds, that is not reported as a
// problem.
const minNSTTL = 60

// Problems reports a delegation that differs from the plan, or that has not been checked yet.
func (z *Checker) Problems() []api.Problem {
	l, err := z.opts.Live()
	isPublic := func(zone dnsserver.Zone) bool { return zone.Sources == nil && !NeverPublic(zone.Origin) }
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.last == nil && err == nil && slices.ContainsFunc(l.Service.Zones, isPublic) {
		return []api.Problem{api.NewProblem(catalogue.DelegationUnchecked, "zone",
			"the delegation has not been checked yet, so resolvers may not find the zone. To check it now, run: meridian zone check")}
	}
	if z.last == nil || z.last.OK {
		return nil
	}
	if z.brokenTrust != "" {
		return []api.Problem{api.NewProblem(catalogue.DelegationBogus, "zone", "%s", z.brokenTrust).From(&z.last.At)}
	}
	severity := catalogue.Warning
	if z.undelegated {
		severity = catalogue.Critical
	}
	return []api.Problem{api.NewProblem(catalogue.DelegationDiffers, "zone", "%s", z.last.Text[0]).As(severity).From(&z.last.At)}
}
