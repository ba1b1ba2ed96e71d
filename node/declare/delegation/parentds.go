package delegation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// ParentDS holds the DS records of a zone, as the name servers of its parent serve them.
type ParentDS struct {
	Parent    dnswire.Name
	Own       bool       // the parent is one of the plan's zones, and is delegated to its name servers
	Delegated bool       // at least one server delegates the zone
	Signed    bool       // at least one server signed its answer
	Servers   []ServerDS // one for each address that answered
	// Failed describes the name servers that answered at none of their addresses. It omits
	// those that only have addresses of an IP version that this host lacks.
	Failed []string

	// Proven is set if all answers have a valid signature, or provably need none.
	Proven bool
	// Enforced is set if there is a DS record that validating resolvers act on.
	Enforced bool
	Validity Validity // of one of the parent's signatures; zero if there is none
	// Unanchored names a zone of the plan above this one that has no DS record, so that resolvers
	// do not validate this zone either. It is set only together with Own.
	Unanchored dnswire.Name

	NameServers []dnsserver.NameServer // the delegation, with its glue
	NSTTL       uint32

	source parent
}

// ServerDS is the answer from one address of the parent's name servers.
type ServerDS struct {
	Addr netip.AddrPort
	DS   []*dns.DS
	TTL  uint32 // of the DS set or, if it is empty, of the negative answer

	transport         string
	delegated, signed bool
	validity          Validity
	nameServers       []dnsserver.NameServer
	nsTTL             uint32
}

// Absent reports whether every name server of the parent confirmed that it has no DS record.
func (p ParentDS) Absent() bool {
	return p.all(func(s ServerDS) bool { return len(s.DS) == 0 })
}

// hasDS reports whether any server of the parent has a DS record.
func (p ParentDS) hasDS() bool {
	return slices.ContainsFunc(p.Servers, func(s ServerDS) bool { return len(s.DS) > 0 })
}

func (p ParentDS) all(holds func(ServerDS) bool) bool {
	return len(p.Servers) > 0 && len(p.Failed) == 0 && !slices.ContainsFunc(p.Servers, func(s ServerDS) bool { return !holds(s) })
}

func (s ServerDS) has(key *dns.DNSKEY) bool {
	return slices.ContainsFunc(s.DS, func(ds *dns.DS) bool { return matches(ds, key) })
}

// matches reports whether a DS record refers to a key (RFC 4035 §5.2).
func matches(ds *dns.DS, key *dns.DNSKEY) bool {
	named := *key
	named.Hdr.Name = ds.Hdr.Name
	want := named.ToDS(ds.DigestType)
	return want != nil && want.KeyTag == ds.KeyTag && want.Algorithm == ds.Algorithm && strings.EqualFold(want.Digest, ds.Digest)
}

// ParentDS queries every name server of the parent of origin for its DS records. It fails
// if the parent cannot be found, or if none of its servers answers.
//
// The public parent takes precedence. The parent that the resolver sees is used for private
// zones, on hosts that cannot reach the root servers, and if only that parent has a record.
func (z *Checker) ParentDS(ctx context.Context, origin dnswire.Name) (ParentDS, error) {
	if l, err := z.opts.Live(); err == nil { // a starting node has no plan yet
		if outer := enclosingZone(l.Service.Zones, origin); outer != nil {
			return z.nestedDS(ctx, outer, origin)
		}
	}
	return z.externalDS(ctx, origin)
}

// externalDS is ParentDS without regard to the zones of the plan.
func (z *Checker) externalDS(ctx context.Context, origin dnswire.Name) (ParentDS, error) {
	up, err := z.publicParent(ctx, origin)
	if err != nil {
		return z.resolvedDS(ctx, origin)
	}
	public, err := z.askParent(ctx, up, origin)
	if public.hasDS() {
		return public, nil
	}
	private, privateErr := z.resolvedDS(ctx, origin)
	absent := public.Proven && public.Absent()
	if private.hasDS() || absent && !public.Delegated {
		private.Proven = absent
		return private, privateErr
	}
	return public, err
}

// resolvedDS queries the parent that the resolver names.
// Only signed answers count as proof here, because an unsigned parent could be an internal copy that hides
// a public DS record.
func (z *Checker) resolvedDS(ctx context.Context, origin dnswire.Name) (ParentDS, error) {
	up, err := z.findParent(ctx, origin)
	if err != nil {
		return ParentDS{}, err
	}
	// The DS records expose an internal copy that is signed with other keys.
	if ds, err := z.opts.Resolver.DS(ctx, up.zone); err == nil {
		up.keys, _ = z.zoneKeys(ctx, up, ds) // without keys, the result is not Proven
	}
	return z.askParent(ctx, up, origin)
}

func (z *Checker) askParent(ctx context.Context, up parent, origin dnswire.Name) (ParentDS, error) {
	p := z.collectDS(ctx, up, origin)
	if len(p.Servers) == 0 {
		return p, fmt.Errorf("no name server of %s answered the DS query for %s: %s", up.zone, origin, strings.Join(p.Failed, "; "))
	}
	return p, nil
}

// dsResult is the outcome of the DS query to one address.
type dsResult struct {
	ServerDS
	err error
}

func (z *Checker) collectDS(ctx context.Context, up parent, origin dnswire.Name) ParentDS {
	results := inParallel(up.hosts, func(h host) []dsResult {
		return inParallel(h.addrs, func(addr netip.AddrPort) dsResult {
			s, err := z.queryDS(ctx, addr, up, origin)
			return dsResult{s, err}
		})
	})
	p := ParentDS{Parent: up.zone, Own: up.own, Proven: true, source: up}
	routed := map[int]bool{} // by address length
	for _, r := range slices.Concat(results...) {
		if !noRoute(r.err) {
			routed[r.Addr.Addr().BitLen()] = true
		}
		if r.err == nil {
			p.add(r.ServerDS)
		}
	}
	for i, h := range up.hosts {
		tried := slices.DeleteFunc(results[i], func(r dsResult) bool { return len(routed) > 0 && !routed[r.Addr.Addr().BitLen()] })
		if len(tried) > 0 && !slices.ContainsFunc(tried, func(r dsResult) bool { return r.err == nil }) {
			h.err = tried[0].err
		}
		if h.err != nil {
			p.Failed = append(p.Failed, fmt.Sprintf("%s: %v", h.name, h.err))
		}
	}
	return p
}

func (p *ParentDS) add(s ServerDS) {
	p.Servers = append(p.Servers, s)
	p.Delegated, p.Signed = p.Delegated || s.delegated, p.Signed || s.signed
	p.Proven = p.Proven && (p.Own || p.source.insecure || s.validity.Contains(time.Now()))
	p.Enforced = p.Enforced || !s.validity.To.IsZero() && len(usableDS(s.DS)) > 0
	if s.validity.To.After(p.Validity.To) {
		p.Validity = s.validity
	}
	p.NameServers, p.NSTTL = mergeServers(p.NameServers, s.nameServers), max(p.NSTTL, s.nsTTL)
}

func noRoute(err error) bool {
	e, ok := errors.AsType[*resolver.Error](err)
	return ok && e.NoRoute
}

func (z *Checker) queryDS(ctx context.Context, server netip.AddrPort, up parent, origin dnswire.Name) (ServerDS, error) {
	r, transport, err := z.querySigned(ctx, server, origin, dns.TypeDS)
	s := ServerDS{Addr: server, transport: transport}
	if err != nil {
		return s, err
	}
	if !fromParent(r, up, origin) {
		return s, fmt.Errorf("%s gave no authoritative answer from %s (%s)", server, up.zone, r.RcodeName)
	}
	records := slices.Concat(r.Answer, r.Authority)
	s.DS = recordsAt[*dns.DS](records, origin)
	slices.SortFunc(s.DS, orderDS)
	for _, record := range records {
		switch rr := record.RR.(type) {
		case *dns.DS:
			s.TTL = max(s.TTL, record.TTL)
		case *dns.SOA:
			s.TTL = max(s.TTL, min(record.TTL, rr.Minttl))
		case *dns.RRSIG:
			s.signed = s.signed || !strings.EqualFold(rr.SignerName, string(origin))
		}
	}
	s.validity = up.proof(r, origin)
	if err := z.queryNS(ctx, &s, origin); err != nil && len(s.DS) == 0 {
		return s, err
	}
	s.delegated = len(s.DS) > 0 || len(s.nameServers) > 0
	return s, nil
}

// queryNS adds the delegation to the answer of a server.
func (z *Checker) queryNS(ctx context.Context, s *ServerDS, origin dnswire.Name) error {
	r, _, err := z.querySigned(ctx, s.Addr, origin, dns.TypeNS)
	if err != nil {
		return err
	}
	if !isDefinite(r) {
		return fmt.Errorf("%s answered the NS query with %s", s.Addr, r.RcodeName)
	}
	s.nameServers = nameServersIn(r, origin)
	for _, ns := range recordsAt[*dns.NS](slices.Concat(r.Answer, r.Authority), origin) {
		s.nsTTL = max(s.nsTTL, ns.Hdr.Ttl)
	}
	return nil
}

func orderDS(a, b *dns.DS) int {
	return cmp.Or(cmp.Compare(a.KeyTag, b.KeyTag), cmp.Compare(a.Algorithm, b.Algorithm), cmp.Compare(a.DigestType, b.DigestType), cmp.Compare(a.Digest, b.Digest))
}

// fromParent reports whether the reply to a DS query comes from the data of the parent zone.
func fromParent(r *resolver.Reply, up parent, origin dnswire.Name) bool {
	switch {
	case !isDefinite(r):
		return false
	case !r.AA: // a server without DNSSEC support sends a referral to the child
		return !r.RA && len(recordsAt[*dns.NS](r.Authority, origin)) > 0
	}
	// A server that has only the child zone denies the DS set (RFC 4035 §3.1.4.1).
	return up.own || len(recordsAt[*dns.SOA](r.Authority, origin)) == 0
}

// isDefinite reports whether a reply is complete and is not a failure.
func isDefinite(r *resolver.Reply) bool {
	return !r.Truncated && (r.RcodeName == "NOERROR" || r.RcodeName == "NXDOMAIN")
}

// querySigned sends a query with the DO bit over UDP. If the reply is lost or truncated, it
// tries TCP.
func (z *Checker) querySigned(ctx context.Context, server netip.AddrPort, name dnswire.Name, rrtype uint16) (r *resolver.Reply, transport string, err error) {
	for _, transport = range []string{"udp", "tcp"} {
		r, err = z.opts.Resolver.Query(ctx, server, transport, name, rrtype, resolver.QueryOptions{EDNS: true, DNSSEC: true})
		if err == nil && !r.Truncated {
			break
		}
	}
	return r, transport, err
}

// recordsAt returns the records of type T with an owner name.
func recordsAt[T dns.RR](records []resolver.ReplyRecord, name dnswire.Name) []T {
	var out []T
	for _, record := range records {
		if rr, ok := record.RR.(T); ok && record.Name == name {
			out = append(out, rr)
		}
	}
	return out
}
