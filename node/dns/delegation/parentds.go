package delegation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// ParentDS holds the DS records of a zone, as the name servers of its parent serve them.
type ParentDS struct {
	Parent    dnswire.Name
	Own       bool       // the parent is one of the plan's zones
	Delegated bool       // at least one server delegates the zone
	Signed    bool       // at least one server signed its answer
	Servers   []ServerDS // one for each address that answered
	// Failed describes the name servers that answered at none of their addresses. It omits
	// those that only have addresses of an IP version that this host lacks.
	Failed []string
}

// ServerDS is the answer from one address of the parent's name servers.
type ServerDS struct {
	Addr netip.AddrPort
	DS   []*dns.DS
	TTL  uint32 // of the DS set or, if it is empty, of the negative answer

	transport         string
	delegated, signed bool
}

// Absent reports whether every name server of the parent confirmed that it has no DS record.
func (p ParentDS) Absent() bool {
	return p.all(func(s ServerDS) bool { return len(s.DS) == 0 })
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
func (z *Checker) ParentDS(ctx context.Context, origin dnswire.Name) (ParentDS, error) {
	var zones []dnsserver.Zone
	if l, err := z.opts.Live(); err == nil { // a starting node has no plan yet
		zones = l.Service.Zones
	}
	up, err := z.findParent(ctx, zones, origin)
	if err != nil {
		return ParentDS{}, err
	}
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
	p := ParentDS{Parent: up.zone, Own: up.own}
	routed := map[int]bool{} // by address length
	for _, r := range slices.Concat(results...) {
		if !noRoute(r.err) {
			routed[r.Addr.Addr().BitLen()] = true
		}
		if r.err == nil {
			p.Servers = append(p.Servers, r.ServerDS)
			p.Delegated, p.Signed = p.Delegated || r.delegated, p.Signed || r.signed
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
	if len(s.DS) == 0 {
		if r, _, err = z.querySigned(ctx, server, origin, dns.TypeNS); err != nil {
			return s, err
		}
		if !isDefinite(r) {
			return s, fmt.Errorf("%s answered the NS query with %s", server, r.RcodeName)
		}
	}
	s.delegated = len(s.DS) > 0 || len(recordsAt[*dns.NS](slices.Concat(r.Answer, r.Authority), origin)) > 0
	return s, nil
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
