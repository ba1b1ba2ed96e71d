package delegation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

func keyOf(zone string, seed byte) *dns.DNSKEY {
	key := testKey(seed).Public
	key.Hdr.Name = zone
	return key
}

// zoneWith answers from records, each of which is a set. It signs them unless seed is 0.
func zoneWith(origin string, seed byte, lines ...string) replyFunc {
	return func(m *dns.Msg) {
		q, all, key := m.Question[0], records(lines...), keyOf(origin, seed)
		find := func(rrtype uint16) []dns.RR {
			set := slices.DeleteFunc(slices.Clone(all), func(rr dns.RR) bool {
				return rr.Header().Rrtype != rrtype || rrtype != dns.TypeA && !strings.EqualFold(rr.Header().Name, q.Name)
			})
			if len(set) == 0 || seed == 0 {
				return set
			}
			now := uint32(time.Now().Unix())
			s := &dns.RRSIG{Algorithm: key.Algorithm, KeyTag: key.KeyTag(), SignerName: origin, Inception: now - 3600, Expiration: now + 3600}
			s.Sign(testKey(seed).Private, set)
			return append(set, s)
		}
		all = append(all, key, must(dns.NewRR(q.Name+` NSEC \000.x.`+strings.TrimPrefix(q.Name, ".")+" NS")))
		if m.Authoritative, m.Answer, m.Extra = true, find(q.Qtype), find(dns.TypeA); len(m.Answer) == 0 {
			m.Ns = find(dns.TypeNSEC)
		}
	}
}

func TestPublicDelegation(t *testing.T) {
	const rootAddr, delegation = "127.0.0.24", "gtm.test. NS ns1.gtm.test."
	ds, parentDS := keyOf("gtm.test.", 1).ToDS(dns.SHA256).String(), keyOf("test.", 2).ToDS(dns.SHA256).String()
	insecure := []string{"test. NS public.test.", "public.test. A " + parentA}
	root := zoneWith(".", 3, append(insecure, parentDS)...)
	signed, unsigned, withDS := zoneWith("test.", 2, delegation), zoneWith("test.", 0, delegation), zoneWith("test.", 2, delegation, ds)
	for _, tt := range []struct {
		name                   string
		root, public, internal replyFunc // the resolver names the internal server
		has, proven            bool
	}{
		{"split horizon", root, withDS, unsigned, true, true},
		{"signed denial", root, signed, unsigned, false, true},
		{"denial without NSEC", root, func(m *dns.Msg) { signed(m); m.Ns = nil }, unsigned, false, false},
		{"parent with another key", root, zoneWith("test.", 4, delegation), unsigned, false, false},
		{"provably unsigned parent", zoneWith(".", 3, insecure...), unsigned, unsigned, false, true},
		{"public parent down", root, nil, unsigned, false, false},
		{"private zone", zoneWith(".", 3), nil, unsigned, false, true},
		{"private zone with a DS", zoneWith(".", 3), nil, withDS, true, true},
		{"no root", nil, nil, signed, false, true},
		{"no root, unsigned copy", nil, withDS, unsigned, false, false},
		{"no root, signed copy", nil, withDS, zoneWith("test.", 4, delegation), false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checker, n, _ := newSignedChecker(t)
			delete(n, recursiveAddr)
			recursive := func(m *dns.Msg) {
				m.Answer = slices.DeleteFunc(records(". NS a.root.", "a.root. A "+rootAddr, "test. NS b.test.", "b.test. A "+parentB, parentDS), func(rr dns.RR) bool {
					return rr.Header().Rrtype != m.Question[0].Qtype || !strings.EqualFold(rr.Header().Name, m.Question[0].Name)
				})
			}
			for addr, reply := range map[string]replyFunc{recursiveAddr: recursive, rootAddr: tt.root, parentA: tt.public, parentB: tt.internal} {
				if reply != nil {
					n.serve(t, addr, reply)
				}
			}
			p, err := checker.ParentDS(t.Context(), "gtm.test.")
			if err != nil || p.Enforced != tt.has || p.Proven != tt.proven || len(p.NameServers) != 1 {
				t.Errorf("got %+v, %v, want a DS record: %t, proven: %t", p, err, tt.has, tt.proven)
			}
		})
	}
}

func TestDeniesDS(t *testing.T) {
	const name = dnswire.Name("gtm.test.")
	hash, low, high := dns.HashName(string(name), dns.SHA1, 0, ""), strings.Repeat("0", 32), strings.Repeat("V", 32)
	for record, want := range map[string]bool{
		"gtm.test. NSEC z.test. NS":                      true,
		"gtm.test. NSEC z.test. NS DS":                   false,
		"z.a.test. NSEC a.z.test. NS DS":                 true,
		"a.test. NSEC test. A":                           true,
		"a.test. NSEC gtm.test. A":                       false,
		"h.test. NSEC test. A":                           false,
		hash + ".test. NSEC3 1 0 0 - " + high + " NS":    true,
		hash + ".test. NSEC3 1 0 0 - " + high + " NS DS": false,
		low + ".test. NSEC3 1 1 0 - " + high + " NS DS":  true,
		low + ".test. NSEC3 1 1 0 - " + hash + " NS":     false,
		"test. SOA a. h. 1 1 1 1 1":                      false,
	} {
		if got := deniesDS(records(record)[0], "test.", name); got != want {
			t.Errorf("%s: got %t, want %t", record, got, want)
		}
	}
}

func TestOtherProviderWithOtherZSK(t *testing.T) {
	const provider = "127.0.0.25"
	for seed, want := range map[byte]bool{2: false, 3: true} {
		checker, n, l := newSignedChecker(t)
		ksk := testKey(1)
		ksk.SignsZone = false
		n.serve(t, parentA, zoneWith("test.", 0, "gtm.test. NS old.test.", "old.test. A "+provider, ksk.Public.ToDS(dns.SHA256).String()))
		n.sign(t, ns1, l, ksk, testKey(2))
		n.sign(t, provider, l, ksk, testKey(seed))
		n[parentB], n[ns2] = n[parentA], n[ns1]
		if text := strings.Join(checker.Check(t.Context()).Text, "\n"); strings.Contains(text, "signs with other keys") != want {
			t.Errorf("ZSK %d: got %s, want a finding about the keys: %t", seed, text, want)
		}
	}
}
