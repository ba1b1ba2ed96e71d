package demo

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/miekg/dns"
)

// TestQuestion checks that a query carries the client subnet, and that the addresses
// and the scope are read from the response.
func TestQuestion(t *testing.T) {
	m := question{name: "a.gtm.test.", client: netip.MustParsePrefix("203.0.113.77/20")}.message()
	if got, want := m.IsEdns0().Option[0].String(), "203.0.112.0/20/0"; got != want || m.RecursionDesired {
		t.Errorf("got subnet %s, recursion %t, want %s and none", got, m.RecursionDesired, want)
	}
	if m := (question{name: "a.gtm.test."}).message(); len(m.IsEdns0().Option) != 0 {
		t.Errorf("without a client: got %v, want no option", m.IsEdns0())
	}
	reply := new(dns.Msg).SetReply(m)
	for _, text := range []string{"a.gtm.test. 5 IN A 127.0.1.1", "a.gtm.test. 9 IN CNAME a.gtm.test.", "a.gtm.test. 7 IN A 127.0.2.1"} {
		rr, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		reply.Answer = append(reply.Answer, rr)
	}
	reply.Extra = m.Extra
	m.IsEdns0().Option[0].(*dns.EDNS0_SUBNET).SourceScope = 12
	want := answer{Addrs: []netip.Addr{netip.MustParseAddr("127.0.1.1"), netip.MustParseAddr("127.0.2.1")}, TTL: 7, Scope: 12}
	if diff := cmp.Diff(want, parseAnswer(reply), cmpopts.EquateComparable(netip.Addr{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if got := parseAnswer(new(dns.Msg).SetRcode(m, dns.RcodeNameError)); got.Rcode != 3 || got.first().IsValid() || got.Scope != -1 {
		t.Errorf("NXDOMAIN: got %+v", got)
	}
}
