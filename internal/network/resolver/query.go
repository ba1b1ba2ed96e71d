package resolver

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// QueryOptions configures Client.Query.
type QueryOptions struct {
	EDNS   bool // use EDNS with a UDP size of 1232
	DNSSEC bool // request signatures; requires EDNS
}

// Reply is a server's reply to Query.
type Reply struct {
	RTT                           time.Duration
	RcodeName                     string // extended response code, such as "NOERROR" or "BADVERS"
	AA, RA, Truncated             bool
	Answer, Authority, Additional []ReplyRecord // Additional excludes the OPT record
}

// ReplyRecord is one record of a reply.
type ReplyRecord struct {
	Name   dnswire.Name
	Type   uint16
	TTL    uint32       // seconds
	Data   string       // in presentation form
	Addr   netip.Addr   // set for A and AAAA records
	Target dnswire.Name // CNAME, NS, MX and others that point at a name
	Serial uint32       // set for SOA records
	RR     dns.RR
}

// Query sends one non-recursive query to a server over "udp" or "tcp". It returns the reply even if
// it is truncated or has an error rcode. If no usable reply arrives, it returns an *Error.
func (c Client) Query(ctx context.Context, server netip.AddrPort, network string, name dnswire.Name, rrtype uint16, opts QueryOptions) (*Reply, error) {
	if network != "udp" && network != "tcp" {
		return nil, fmt.Errorf("network %q: must be udp or tcp", network)
	}
	q := newQuestion(name, rrtype)
	q.rd, q.edns, q.do = false, opts.EDNS, opts.DNSSEC
	start := time.Now()
	msg, err := c.exchange(ctx, server, network, q)
	if err != nil {
		noRoute := errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)
		return nil, &Error{Name: name, Kind: kindOf(err), Server: server, Detail: network + ": " + err.Error(), NoRoute: noRoute}
	}
	return &Reply{
		RTT: time.Since(start), RcodeName: rcodeName(msg.Rcode), AA: msg.Authoritative, RA: msg.RecursionAvailable, Truncated: msg.Truncated,
		Answer: replyRecords(msg.Answer), Authority: replyRecords(msg.Ns), Additional: replyRecords(msg.Extra),
	}, nil
}

// Query is Client.Query with the resolver's timeout and network.
func (r *Resolver) Query(ctx context.Context, server netip.AddrPort, network string, name dnswire.Name, rrtype uint16, opts QueryOptions) (*Reply, error) {
	return r.client.Query(ctx, server, network, name, rrtype, opts)
}

func rcodeName(rcode int) string {
	if rcode == dns.RcodeBadVers {
		return "BADVERS" // code 16 also means BADSIG, but only in TSIG records
	}
	if name, ok := dns.RcodeToString[rcode]; ok {
		return name
	}
	return fmt.Sprintf("RCODE%d", rcode)
}

func replyRecords(rrs []dns.RR) []ReplyRecord {
	var out []ReplyRecord
	for _, rr := range rrs {
		head := rr.Header()
		if head.Rrtype == dns.TypeOPT {
			continue
		}
		record := dnswire.Record{RR: rr}
		r := ReplyRecord{Name: owner(rr), Type: head.Rrtype, TTL: head.Ttl, Data: record.Data(), RR: rr}
		r.Target, _ = record.Target()
		r.Addr, _ = record.Addr()
		if soa, ok := rr.(*dns.SOA); ok {
			r.Serial = soa.Serial
		}
		out = append(out, r)
	}
	return out
}
