package resolver

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// maxNameServers limits the result of NameServers.
const maxNameServers = 32

// NameServers looks up a zone's NS records and returns the sorted server names. The result is not
// cached, and is empty if zone is not a zone apex. DNSSEC validation is disabled, so that a broken
// chain of trust can be examined. Errors have the type *Error.
func (r *Resolver) NameServers(ctx context.Context, zone dnswire.Name) ([]dnswire.Name, error) {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	var names []dnswire.Name
	_, fail := r.attempt(ctx, zone, dns.TypeNS, 0, true, func(msg *dns.Msg) parsedReply {
		kind := failure(msg)
		if kind == 0 {
			names, kind = nameServers(msg, zone)
		}
		return parsedReply{kind: kind}
	})
	if fail != nil {
		return nil, fail
	}
	return names, nil
}

// Unvalidated returns the addresses of a name with DNSSEC validation disabled, or nil if
// the lookup fails. They are not cached.
func (r *Resolver) Unvalidated(ctx context.Context, name dnswire.Name) []netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	var addrs []netip.Addr
	for _, rrtype := range []uint16{dns.TypeA, dns.TypeAAAA} {
		if got, fail := r.attempt(ctx, name, rrtype, 0, true, func(msg *dns.Msg) parsedReply { return parseReply(msg, name, rrtype) }); fail == nil {
			addrs = append(addrs, got.addrs...)
		}
	}
	return addrs
}

// DS returns the DS records of a zone according to the recursive servers, with DNSSEC
// validation disabled. They are not cached. An error is an *Error.
func (r *Resolver) DS(ctx context.Context, zone dnswire.Name) ([]*dns.DS, error) {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	var records []*dns.DS
	_, fail := r.attempt(ctx, zone, dns.TypeDS, 0, true, func(msg *dns.Msg) parsedReply {
		records = nil
		for _, rr := range msg.Answer {
			if ds, ok := rr.(*dns.DS); ok && owner(rr) == zone {
				records = append(records, ds)
			}
		}
		return parsedReply{kind: failure(msg)}
	})
	if fail != nil {
		return nil, fail
	}
	return records, nil
}

// nameServers reads the NS records of zone.
func nameServers(msg *dns.Msg, zone dnswire.Name) ([]dnswire.Name, Kind) {
	var names []dnswire.Name
	for _, rr := range msg.Answer {
		ns, ok := rr.(*dns.NS)
		if !ok || owner(rr) != zone {
			continue
		}
		if name, err := dnswire.ParseName(ns.Ns); err == nil {
			names = append(names, name)
		}
	}
	switch {
	case len(names) > 0:
		slices.Sort(names)
		names = slices.Compact(names)
		return names[:min(len(names), maxNameServers)], 0
	case msg.Rcode == dns.RcodeNameError:
		return nil, NXDomain
	}
	return nil, NoData
}

// Alias returns the target of the CNAME record at name, or "" if there is none. The result is not
// cached. Errors have the type *Error.
func (r *Resolver) Alias(ctx context.Context, name dnswire.Name) (dnswire.Name, error) {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	target := dnswire.Name("")
	_, fail := r.attempt(ctx, name, dns.TypeCNAME, 0, false, func(msg *dns.Msg) parsedReply {
		if kind := failure(msg); kind != 0 {
			return parsedReply{kind: kind}
		}
		for _, rr := range msg.Answer {
			if alias, ok := rr.(*dns.CNAME); ok && owner(rr) == name {
				if to, err := dnswire.ParseName(alias.Target); err == nil {
					target = to
				}
			}
		}
		return parsedReply{}
	})
	if fail != nil {
		return "", fail
	}
	return target, nil
}

// Records returns the records of a type at name itself. The result is not cached, and is empty only if a
// server says that there are none. Errors have the type *Error.
func (r *Resolver) Records(ctx context.Context, name dnswire.Name, rrtype uint16) ([]dnswire.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	var records []dnswire.Record
	_, fail := r.attempt(ctx, name, rrtype, 0, false, func(msg *dns.Msg) parsedReply {
		records = nil
		for _, rr := range msg.Answer {
			if head := rr.Header(); head.Rrtype == rrtype && owner(rr) == name {
				records = append(records, dnswire.Record{Name: name, Type: rrtype, TTL: head.Ttl, RR: rr})
			}
		}
		hasSOA := slices.ContainsFunc(msg.Ns, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeSOA })
		if len(records) == 0 && msg.Rcode == dns.RcodeSuccess && !hasSOA {
			return parsedReply{kind: BadReply} // a referral, or Unbound's reply for a lame delegation
		}
		return parsedReply{kind: failure(msg)}
	})
	if fail != nil {
		return nil, fail
	}
	return records, nil
}

// Steered reports whether a name resolves to different addresses for clients in the two IPv4
// networks. It uses EDNS Client Subnet queries (RFC 7871 §7.2.1). It returns false if the recursive
// server does not forward the client subnet, which is common.
func (r *Resolver) Steered(ctx context.Context, name dnswire.Name, one, other netip.Prefix) bool {
	a := r.subnetAddrs(ctx, name, one)
	if len(a) == 0 {
		return false
	}
	b := r.subnetAddrs(ctx, name, other)
	return len(b) > 0 && !slices.ContainsFunc(a, func(addr netip.Addr) bool { return slices.Contains(b, addr) })
}

// subnetAddrs looks up the IPv4 addresses of a name for a client subnet. It returns nil unless the
// answer has a nonzero ECS scope.
func (r *Resolver) subnetAddrs(ctx context.Context, name dnswire.Name, client netip.Prefix) []netip.Addr {
	q := newQuestion(name, dns.TypeA)
	q.client = client
	servers := r.servers.order(time.Now(), 0)
	if len(servers) == 0 {
		return nil
	}
	msg, err := r.client.query(ctx, servers[0], q)
	if err != nil || dnswire.SubnetScope(msg) == 0 {
		return nil
	}
	return parseReply(msg, name, dns.TypeA).addrs
}
