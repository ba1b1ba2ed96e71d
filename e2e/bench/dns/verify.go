//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"
)

// verify checks the signatures of replies with the key that the server publishes.
func (s *server) verify(zone string, replies [][]byte) error {
	if len(replies) == 0 {
		return nil
	}
	key, err := s.zoneKey(zone)
	if err != nil {
		return fmt.Errorf("fetching the key of %s: %w", zone, err)
	}
	for _, reply := range replies {
		if err := verifyReply(reply, key, time.Now()); err != nil {
			return fmt.Errorf("verifying a reply: %w", err)
		}
	}
	return nil
}

func (s *server) zoneKey(zone string) (*dns.DNSKEY, error) {
	reply, err := dns.Exchange(new(dns.Msg).SetQuestion(zone+".", dns.TypeDNSKEY).SetEdns0(payloadSize, true), s.Addr.String())
	if err != nil {
		return nil, err
	}
	for _, r := range reply.Answer {
		if key, ok := r.(*dns.DNSKEY); ok && key.Algorithm == dns.ECDSAP256SHA256 {
			return key, nil
		}
	}
	return nil, errors.New("the zone has no ECDSA P-256 key")
}

// verifyReply requires a valid signature for every record set in the answer and
// authority sections.
func verifyReply(wire []byte, key *dns.DNSKEY, now time.Time) error {
	var reply dns.Msg
	if err := reply.Unpack(wire); err != nil {
		return err
	}
	sets, signatures := map[string][]dns.RR{}, map[string]*dns.RRSIG{}
	for _, r := range slices.Concat(reply.Answer, reply.Ns) {
		h := r.Header()
		if signature, ok := r.(*dns.RRSIG); ok {
			signatures[h.Name+" "+dns.Type(signature.TypeCovered).String()] = signature
			continue
		}
		id := h.Name + " " + dns.Type(h.Rrtype).String()
		sets[id] = append(sets[id], r)
	}
	for id, set := range sets {
		signature := signatures[id]
		if signature == nil || !signature.ValidityPeriod(now) {
			return fmt.Errorf("%s has no current signature", id)
		}
		if err := signature.Verify(key, set); err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
	}
	return nil
}
