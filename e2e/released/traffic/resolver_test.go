//go:build linux

package traffic

import (
	"crypto"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/testing/dnstest"
)

// serveDNS plays the resolver of the nodes, and the name server of a parent zone.
func (s *site) serveDNS(t *testing.T) {
	sets := readRecords(t, s.files["records"])
	lookUp := func(name, rrtype string) dnstest.Answer {
		if sets[name] == nil {
			return dnstest.Answer{Rcode: "NXDOMAIN", Authoritative: true}
		}
		answer := dnstest.Answer{Authoritative: true}
		for _, rr := range sets[name][dns.StringToType[rrtype]] {
			answer.Answer = append(answer.Answer, rr.String())
		}
		return answer
	}
	var server *dnstest.Server
	var err error
	s.namespace.Inside(t, func() { server, err = dnstest.NewServer(mockHost+":53", true, lookUp) })
	must(t, err)
	t.Cleanup(server.Close)
}

// recordSets holds the records by name and type. Each set includes its signature.
type recordSets map[string]map[uint16][]dns.RR

func (sets recordSets) add(rr dns.RR) {
	h := rr.Header()
	if sets[h.Name] == nil {
		sets[h.Name] = map[uint16][]dns.RR{}
	}
	sets[h.Name][h.Rrtype] = append(sets[h.Name][h.Rrtype], rr)
}

func readRecords(t *testing.T, text string) recordSets {
	sets, zone := recordSets{}, ""
	for line := range strings.Lines(text) {
		rr, err := dns.NewRR(line)
		must(t, err)
		sets.add(rr)
		if rr.Header().Rrtype == dns.TypeSOA {
			zone = rr.Header().Name
		}
	}
	if zone != "" {
		sets.sign(t, zone)
	}
	return sets
}

// sign gives a zone a key and its DS record, and signs all record sets with that key.
func (sets recordSets) sign(t *testing.T, zone string) {
	key := &dns.DNSKEY{
		Hdr:   dns.RR_Header{Name: zone, Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET, Ttl: 3600},
		Flags: dns.ZONE | dns.SEP, Protocol: 3, Algorithm: dns.ECDSAP256SHA256,
	}
	var private crypto.PrivateKey
	for private == nil || key.KeyTag() == 0 { // the library refuses to sign with the tag 0
		var err error
		private, err = key.Generate(256)
		must(t, err)
	}
	sets.add(key)
	sets.add(key.ToDS(dns.SHA256))
	for _, types := range sets {
		for rrtype, set := range types {
			signature := &dns.RRSIG{
				Algorithm: key.Algorithm, KeyTag: key.KeyTag(), SignerName: zone,
				Inception:  uint32(time.Now().Add(-24 * time.Hour).Unix()),
				Expiration: uint32(time.Now().Add(24 * time.Hour).Unix()),
			}
			must(t, signature.Sign(private.(crypto.Signer), set))
			types[rrtype] = append(set, signature)
		}
	}
}
