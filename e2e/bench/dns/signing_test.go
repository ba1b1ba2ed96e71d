//go:build linux

package main

import (
	"crypto"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
)

func TestSignedReplies(t *testing.T) {
	now := time.Now()
	key := &dns.DNSKEY{Hdr: dns.RR_Header{Name: zone + ".", Class: dns.ClassINET}, Flags: 257, Protocol: 3, Algorithm: dns.ECDSAP256SHA256}
	var private crypto.PrivateKey
	for private == nil || key.KeyTag() == 0 { // miekg/dns cannot sign with the key tag 0
		private, _ = key.Generate(256)
	}
	signed := func(text string, expiry time.Duration) []dns.RR {
		r, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		s := &dns.RRSIG{Algorithm: key.Algorithm, KeyTag: key.KeyTag(), SignerName: key.Hdr.Name, Inception: uint32(now.Unix() - 7200), Expiration: uint32(now.Add(expiry).Unix())}
		if err := s.Sign(private.(crypto.Signer), []dns.RR{r}); err != nil {
			t.Fatal(err)
		}
		return []dns.RR{r, s}
	}
	const address = "performance.gtm.test. A 198.19.0.1"
	a, other := signed(address, time.Hour), signed(address+"0", time.Hour)
	soa, nsec := signed("gtm.test. SOA a. b. 1 1 1 1 1", time.Hour), signed("gtm.test. NSEC z.gtm.test. SOA", time.Hour)
	for _, c := range []struct {
		name  string
		role  role
		reply dns.Msg
		want  verdict
		valid bool
	}{
		{"answer", signedRole(), dns.Msg{Answer: a}, right, true},
		{"no signature", signedRole(), dns.Msg{Answer: a[:1]}, unsigned, false},
		{"signature of another address", signedRole(), dns.Msg{Answer: []dns.RR{a[0], other[1]}}, right, false},
		{"expired", signedRole(), dns.Msg{Answer: signed(address, -time.Hour)}, right, false},
		{"truncated", signedRole(), dns.Msg{Truncated: true, Answer: a}, truncated, true},
		{"real name denied", signedRole(), dns.Msg{Ns: slices.Concat(soa, nsec)}, wrongAnswer, true},
		{"NOERROR", denialRole(), dns.Msg{Ns: slices.Concat(soa, nsec)}, right, true},
		{"NXDOMAIN", denialRole(), dns.Msg{Rcode: dns.RcodeNameError, Ns: slices.Concat(soa, nsec)}, right, true},
		{"no NSEC", denialRole(), dns.Msg{Ns: soa}, unsigned, true},
		{"unsigned NSEC", denialRole(), dns.Msg{Ns: slices.Concat(soa, nsec[:1])}, unsigned, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			q := questions(c.role, zone, 1, 1)[0]
			var query dns.Msg
			if err := query.Unpack(q.appendTo(nil)); err != nil || !query.IsEdns0().Do() {
				t.Fatalf("got %v, %v, want a query with the DO bit", &query, err)
			}
			wire, err := c.reply.SetRcode(&query, c.reply.Rcode).Pack()
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := judge(&q, wire); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
			if err := verifyReply(wire, key, now); (err == nil) != c.valid {
				t.Errorf("got %v, want valid: %v", err, c.valid)
			}
		})
	}
}

func TestDeniedNamesNeverRepeat(t *testing.T) {
	seen := map[string]bool{}
	for _, q := range slices.Concat(questions(denialRole(), zone, 1, 1), newNames(nil)) {
		for range 1000 {
			seen[string(q.appendTo(nil))] = true
		}
	}
	if len(seen) != 2000 {
		t.Errorf("got %d different queries, want 2000", len(seen))
	}
}

func TestFloodCheck(t *testing.T) {
	type counts = [verdicts]uint64
	for _, c := range []struct {
		name             string
		realNames, flood counts
		lost             uint64
		ok               bool
	}{
		{"99.9 % answered", counts{right: 999, truncated: 1}, counts{truncated: 1000}, 0, true},
		{"99.8 % answered", counts{right: 998, truncated: 2}, counts{truncated: 1000}, 0, false},
		{"unsigned denial", counts{right: 1000}, counts{right: 999, unsigned: 1}, 0, false},
		{"flood lost", counts{right: 1000}, counts{right: 500}, 500, false},
	} {
		r := floodResult{&tally{sent: 1000, lost: c.lost, wrong: c.flood}, &tally{sent: 1000, wrong: c.realNames}, &tally{}, &tally{}, &tally{}}
		if err := r.check(); (err == nil) != c.ok {
			t.Errorf("%s: got %v, want success: %v", c.name, err, c.ok)
		}
	}
}
