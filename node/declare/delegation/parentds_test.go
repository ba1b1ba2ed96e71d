package delegation

import (
	"testing"

	"github.com/miekg/dns"

	"meridian/dnsserver"
)

func TestParentDS(t *testing.T) {
	key := testKey(1).Public
	withDS := parentWith(key.ToDS(dns.SHA256))
	for _, tt := range []struct {
		name           string
		reply          replyFunc
		has, delegated bool
		ttl            uint32
	}{
		{"DS", withDS, true, true, 60},
		{"truncated", func(m *dns.Msg) { withDS(m); m.Truncated = true }, true, true, 60},
		{"no DS", parentWith(), false, true, 300},
		{"not delegated", func(m *dns.Msg) { m.Authoritative, m.Rcode = true, dns.RcodeNameError }, false, false, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checker, n, _ := newSignedChecker(t)
			n.serve(t, parentA, tt.reply)
			n[parentB] = n[parentA]
			p, err := checker.ParentDS(t.Context(), "gtm.test.")
			if err != nil || len(p.Servers) != 2 || p.Servers[0].TTL != tt.ttl || p.Delegated != tt.delegated ||
				p.Everywhere(key) != tt.has || p.Absent() == tt.has || p.Nowhere(key) == tt.has {
				t.Errorf("got %+v, %v, want %+v", p, err, tt)
			}
		})
	}
}

func TestFailureIsNotAbsence(t *testing.T) {
	for name, reply := range map[string]replyFunc{
		"no route":        nil,
		"SERVFAIL":        func(m *dns.Msg) { m.Authoritative, m.Rcode = true, dns.RcodeServerFailure },
		"REFUSED":         func(m *dns.Msg) { m.Rcode = dns.RcodeRefused },
		"from a cache":    func(m *dns.Msg) { parentWith()(m); m.Authoritative = false },
		"upward referral": func(m *dns.Msg) { m.Ns = records(". NS a.test.") },
		"from the child":  func(m *dns.Msg) { m.Authoritative, m.Ns = true, records("gtm.test. SOA a. h. 1 1 1 1 1") },
	} {
		t.Run(name, func(t *testing.T) {
			checker, n, _ := newSignedChecker(t)
			if reply != nil {
				n.serve(t, parentB, reply)
			}
			if p, err := checker.ParentDS(t.Context(), "gtm.test."); err == nil || p.Absent() {
				t.Errorf("no server works: got %+v, want an error", p)
			}
			n.serve(t, parentA, parentWith())
			if p, err := checker.ParentDS(t.Context(), "gtm.test."); err != nil || p.Absent() || len(p.Failed) != 1 {
				t.Errorf("one server works: got %+v, %v, want one failure", p, err)
			}
		})
	}
}

func TestGrandparentIsNotUsed(t *testing.T) {
	checker, n, _ := newSignedChecker(t)
	n.serve(t, parentA, parentWith())
	n.serve(t, recursiveAddr, func(m *dns.Msg) {
		if dns.CanonicalName(m.Question[0].Name) == "test." {
			m.Rcode = dns.RcodeServerFailure
		}
	})
	if p, err := checker.ParentDS(t.Context(), "gtm.test."); err == nil {
		t.Errorf("got %+v, want an error", p)
	}
}

func TestOwnParent(t *testing.T) {
	for _, signed := range []bool{true, false} {
		checker, n, l := newSignedChecker(t)
		l.Service.Zones[0].Signed = signed
		l.Service.Zones = append(l.Service.Zones, dnsserver.Zone{Origin: "a.b.gtm.test.", NameServers: l.Service.Zones[0].NameServers, Signed: signed})
		n.serve(t, parentA, parentWith())
		n.sign(t, ns1, l, testKey(1))
		n[parentB], n[ns2] = n[parentA], n[ns1]
		if c := checker.Check(t.Context()); !c.OK {
			t.Errorf("signed %t: got findings %q", signed, c.Text)
		}
		delete(n, recursiveAddr)
		p, err := checker.ParentDS(t.Context(), "a.b.gtm.test.")
		if err != nil || !p.Own || !p.Delegated || p.Everywhere(testKey(1).Public) != signed || p.Absent() == signed {
			t.Errorf("signed %t: got %+v, %v", signed, p, err)
		}
	}
}

// Everywhere reports whether every name server of the parent has a DS record for key.
func (p ParentDS) Everywhere(key *dns.DNSKEY) bool {
	return p.all(func(s ServerDS) bool { return s.has(key) })
}

// Nowhere reports whether every name server of the parent confirmed that it has no DS record
// for key.
func (p ParentDS) Nowhere(key *dns.DNSKEY) bool {
	return p.all(func(s ServerDS) bool { return !s.has(key) })
}

func TestOwnParentThatIsNotDelegatedYet(t *testing.T) {
	checker, n, l := newSignedChecker(t)
	l.Service.Zones[0].Signed = false
	l.Service.Zones = append(l.Service.Zones, dnsserver.Zone{Origin: "test.", NameServers: l.Service.Zones[0].NameServers})
	n.serve(t, parentA, parentWith(testKey(1).Public.ToDS(dns.SHA256)))
	n.sign(t, ns1, l, testKey(1))
	n[parentB], n[ns2] = n[parentA], n[ns1]
	if p, err := checker.ParentDS(t.Context(), "gtm.test."); err != nil || p.Own || !p.hasDS() {
		t.Errorf("got %+v, %v, want the DS record of the present parent", p, err)
	}
}
