package resolver

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// maxNameServers limits the result of NameServers.
const maxNameServers = 32

// ask looks up the records of a type at name itself, without the cache. classify returns the kind of
// failure of a reply that has the given records, or 0. cd disables DNSSEC validation by the server.
func (r *Resolver) ask(
	ctx context.Context, name dnswire.Name, rrtype uint16, cd bool, classify func(*dns.Msg, []dnswire.Record) Kind,
) ([]dnswire.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	var records []dnswire.Record
	_, fail := r.attempt(ctx, name, rrtype, 0, cd, func(msg *dns.Msg) parsedReply {
		records = nil
		for _, rr := range msg.Answer {
			if head := rr.Header(); head.Rrtype == rrtype && owner(rr) == name {
				records = append(records, dnswire.Record{Name: name, Type: rrtype, TTL: head.Ttl, RR: rr})
			}
		}
		return parsedReply{kind: cmp.Or(failure(msg), classify(msg, records))}
	})
	if fail != nil {
		return nil, fail
	}
	return records, nil
}

// NameServers looks up a zone's NS records and returns the sorted server names. The result is not
// cached, and is empty if zone is not a zone apex. DNSSEC validation is disabled, so that a broken
// chain of trust can be examined. Errors have the type *Error.
func (r *Resolver) NameServers(ctx context.Context, zone dnswire.Name) ([]dnswire.Name, error) {
	records, err := r.ask(ctx, zone, dns.TypeNS, true, func(msg *dns.Msg, records []dnswire.Record) Kind {
		switch {
		case len(records) > 0:
			return 0
		case msg.Rcode == dns.RcodeNameError:
			return NXDomain
		}
		return NoData
	})
	var names []dnswire.Name
	for _, record := range records {
		if name, ok := record.Target(); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), maxNameServers)], err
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
	records, err := r.ask(ctx, zone, dns.TypeDS, true, func(*dns.Msg, []dnswire.Record) Kind { return 0 })
	var out []*dns.DS
	for _, record := range records {
		if ds, ok := record.RR.(*dns.DS); ok {
			out = append(out, ds)
		}
	}
	return out, err
}

// Alias returns the target of the CNAME record at name, or "" if there is none. The result is not
// cached. Errors have the type *Error.
func (r *Resolver) Alias(ctx context.Context, name dnswire.Name) (dnswire.Name, error) {
	records, err := r.ask(ctx, name, dns.TypeCNAME, false, func(*dns.Msg, []dnswire.Record) Kind { return 0 })
	if len(records) == 0 {
		return "", err
	}
	target, _ := records[0].Target()
	return target, nil
}

// Records returns the records of a type at name itself. The result is not cached, and is empty only if a
// server says that there are none. Errors have the type *Error.
func (r *Resolver) Records(ctx context.Context, name dnswire.Name, rrtype uint16) ([]dnswire.Record, error) {
	return r.ask(ctx, name, rrtype, false, func(msg *dns.Msg, records []dnswire.Record) Kind {
		hasSOA := slices.ContainsFunc(msg.Ns, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeSOA })
		if len(records) == 0 && msg.Rcode == dns.RcodeSuccess && !hasSOA {
			return BadReply // a referral, or Unbound's reply for a lame delegation
		}
		return 0
	})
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
	msg, err := r.client.query(ctx, r.servers.order(time.Now(), 0)[0], q)
	if err != nil || dnswire.SubnetScope(msg) == 0 {
		return nil
	}
	return parseReply(msg, name, dns.TypeA).addrs
}
