package resolver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// result holds the addresses of one family of a name, or the lookup error.
type result struct {
	addrs  []netip.Addr
	ttl    time.Duration
	hasTTL bool // the reply included a TTL
	zone   bool // the negative answer has the SOA of a zone other than the root
	err    *Error
}

// budget returns the timeout of a whole lookup, including aliases and TCP retries.
func (r *Resolver) budget() time.Duration {
	return 2 * time.Duration(r.opts.Attempts) * r.opts.Timeout
}

// lookup looks up the addresses of one family, following aliases across
// replies. shift is the offset in the list of servers at which to begin.
func (r *Resolver) lookup(ctx context.Context, name dnswire.Name, rrtype uint16, shift int) result {
	got := result{ttl: r.opts.MaxTTL, hasTTL: true}
	at, hops := name, 0
	for {
		asked := at
		read, fail := r.attempt(ctx, asked, rrtype, shift, false, func(msg *dns.Msg) parsedReply { return parseReply(msg, asked, rrtype) })
		if fail != nil {
			fail.Name = name
			return result{err: fail}
		}
		got.ttl, got.hasTTL = min(got.ttl, read.ttl), got.hasTTL && (read.hasTTL || read.next != "")
		hops += read.hops
		switch {
		case read.kind != 0:
			got.zone = read.zone
			got.err = &Error{Name: name, Kind: read.kind}
			if name != at {
				got.err.Detail = fmt.Sprintf("%s is an alias for %s", name, at)
			}
			return got
		case read.next == "":
			got.addrs = read.addrs
			return got
		case hops > MaxAliases:
			got.err = &Error{Name: name, Kind: AliasLoop}
			return got
		}
		at = read.next
	}
}

// attempt queries the DNS servers in turn until one gives a conclusive answer. interpret parses
// each reply. A server that replies with an error is not retried (RFC 9520 §2.1). cd disables
// DNSSEC validation by the server.
func (r *Resolver) attempt(ctx context.Context, name dnswire.Name, rrtype uint16, shift int, cd bool, interpret func(*dns.Msg) parsedReply) (parsedReply, *Error) {
	order := r.servers.order(time.Now(), shift)
	done := map[netip.AddrPort]bool{}
	fail := &Error{Name: name, Kind: Unreachable, Detail: "no server is configured"}
	for i := range r.opts.Attempts {
		if len(done) == len(order) {
			break
		}
		server := order[i%len(order)]
		if done[server] {
			continue
		}
		q := newQuestion(name, rrtype)
		q.cd = cd
		msg, err := r.client.query(ctx, server, q)
		if gone := ctx.Err(); gone != nil {
			kind := Canceled
			if errors.Is(gone, context.DeadlineExceeded) {
				kind = Timeout
			}
			return parsedReply{}, &Error{Name: name, Kind: kind, Server: server, Detail: gone.Error()}
		}
		r.servers.report(server, time.Now(), err != nil)
		if err != nil {
			fail = &Error{Name: name, Kind: kindOf(err), Server: server, Detail: err.Error()}
			r.countReply(fail.Kind)
			continue
		}
		got := interpret(msg)
		r.countReply(got.kind)
		if got.kind == 0 || got.kind.Definite() {
			return got, nil
		}
		done[server] = true
		fail = &Error{Name: name, Kind: got.kind, Server: server}
	}
	return parsedReply{}, fail
}

// kindOf classifies an error from Client.exchange.
func kindOf(err error) Kind {
	var netErr net.Error
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &netErr) && netErr.Timeout():
		return Timeout
	case errors.Is(err, errStray), errors.Is(err, errForm), errors.Is(err, errStrays), errors.Is(err, errCase), errors.Is(err, errLong):
		return BadReply
	}
	return Unreachable
}

// parsedReply is the interpretation of one reply to an address query. Exactly one
// of addrs, next and kind is set.
type parsedReply struct {
	addrs  []netip.Addr
	next   dnswire.Name // the reply ends with an alias to this name
	kind   Kind
	hops   int           // aliases followed
	ttl    time.Duration // lowest TTL in the alias chain, including the negative TTL (RFC 2308 §5)
	hasTTL bool          // the reply included a TTL
	zone   bool          // the negative answer has the SOA of a zone other than the root
}

// maxNegativeTTL limits how long a negative answer is cached. RFC 2308 §5 suggests hours, but new
// names must be noticed sooner.
const maxNegativeTTL = 5 * time.Minute

// parseReply interprets a reply to an address query.
func parseReply(msg *dns.Msg, name dnswire.Name, rrtype uint16) parsedReply {
	if kind := failure(msg); kind != 0 {
		return parsedReply{kind: kind}
	}
	r := parsedReply{ttl: dnswire.MaxTTL * time.Second}
	last, ok := r.follow(msg.Answer, name)
	if !ok {
		return parsedReply{kind: AliasLoop, hops: MaxAliases}
	}
	for _, rr := range msg.Answer {
		if owner(rr) == last && rr.Header().Rrtype == rrtype && rr.Header().Class == dns.ClassINET {
			r.addAddress(rr)
		}
	}
	if len(r.addrs) > 0 {
		r.hasTTL = true
		return r
	}
	return r.negative(msg, last != name, last)
}

// failure returns the kind of server error in a reply, or 0 if there is none.
func failure(msg *dns.Msg) Kind {
	switch {
	case msg.Rcode == dns.RcodeServerFailure:
		return ServFail
	case msg.Rcode == dns.RcodeRefused:
		return Refused
	case msg.Rcode != dns.RcodeSuccess && msg.Rcode != dns.RcodeNameError, msg.Truncated: // truncated even over TCP
		return BadReply
	}
	return 0
}

// follow returns the end of the CNAME chain that starts at name. ok is false if the chain is too
// long or invalid.
func (r *parsedReply) follow(records []dns.RR, name dnswire.Name) (last dnswire.Name, ok bool) {
	aliases := map[dnswire.Name]*dns.CNAME{}
	for _, rr := range records {
		if alias, ok := rr.(*dns.CNAME); ok && alias.Hdr.Class == dns.ClassINET {
			aliases[owner(rr)] = alias
		}
	}
	for alias := aliases[name]; alias != nil; alias = aliases[name] {
		if r.hops++; r.hops > MaxAliases {
			return "", false
		}
		target, err := dnswire.ParseName(alias.Target)
		if err != nil {
			return "", false
		}
		r.ttl = min(r.ttl, seconds(alias.Hdr.Ttl))
		name = target
	}
	return name, true
}

// addAddress adds the address of an A or AAAA record to r. It skips multicast and unspecified
// addresses, such as the 0.0.0.0 that filtering DNS servers return for blocked names.
func (r *parsedReply) addAddress(rr dns.RR) {
	addr, ok := (&dnswire.Record{RR: rr}).Addr()
	if addr = addr.Unmap(); ok && !addr.IsUnspecified() && !addr.IsMulticast() {
		r.addrs = append(r.addrs, addr)
		r.ttl = min(r.ttl, seconds(rr.Header().Ttl))
	}
}

// negative classifies a reply without addresses as a negative answer, a CNAME to follow, or a
// referral (RFC 2308 §2).
func (r *parsedReply) negative(msg *dns.Msg, aliased bool, last dnswire.Name) parsedReply {
	referral := false
	for _, rr := range msg.Ns {
		if soa, ok := rr.(*dns.SOA); ok {
			r.ttl = min(r.ttl, seconds(soa.Hdr.Ttl), seconds(soa.Minttl), maxNegativeTTL)
			r.hasTTL = true
			r.zone = r.zone || soa.Hdr.Name != "."
		}
		referral = referral || rr.Header().Rrtype == dns.TypeNS
	}
	switch {
	case msg.Rcode == dns.RcodeNameError:
		r.kind = NXDomain
	case r.hasTTL:
		r.kind = NoData
	case aliased:
		r.next = last
	case referral && !msg.Authoritative:
		r.kind = BadReply
	default:
		r.kind = NoData
	}
	return *r
}

// owner returns a record's name in canonical form, or "" if the name is invalid.
func owner(rr dns.RR) dnswire.Name {
	name, _ := dnswire.ParseName(rr.Header().Name)
	return name
}

// seconds converts a TTL to a duration. A TTL with the top bit set is treated as zero (RFC 2181
// §8).
func seconds(ttl uint32) time.Duration {
	if ttl > dnswire.MaxTTL {
		return 0
	}
	return time.Duration(ttl) * time.Second
}
