package delegation

import (
	"sync/atomic"
	"testing"

	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/porttest"
)

// TestCurrent checks that a delegation shows as soon as the parent has it, although the
// resolver still denies it, and again when the resolver has reached the name servers.
func TestCurrent(t *testing.T) {
	var step atomic.Int32
	ns := []string{"gtm.test. 60 IN NS ns1.gtm.test."}
	serve := func(answer func(name, rrtype string) dnstest.Answer) *dnstest.Server {
		s, err := dnstest.NewServer(porttest.Reserve(t, "127.0.0.1").String(), true, answer)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		return s
	}
	parent := serve(func(string, string) dnstest.Answer {
		if step.Load() == 0 {
			return dnstest.Answer{Authoritative: true, Rcode: "NXDOMAIN"}
		}
		return dnstest.Answer{Authority: ns}
	})
	recursive := serve(func(name, rrtype string) dnstest.Answer {
		switch question := rrtype + " " + name; {
		case question == "NS test.":
			return dnstest.Answer{Answer: []string{"test. 60 IN NS ns.test."}}
		case question == "A ns.test.":
			return dnstest.Answer{Answer: []string{"ns.test. 60 IN A 127.0.0.1"}}
		case question == "NS gtm.test." && step.Load() == 2:
			return dnstest.Answer{Answer: ns}
		}
		return dnstest.Answer{}
	})
	z := newChecker(t, delegated, recursive.Addr(), Options{Port: parent.Addr().Port()})
	for _, want := range []string{"", "ns1.gtm.test.", "ns1.gtm.test., resolved ns1.gtm.test."} {
		if got, err := z.Current(t.Context(), "gtm.test."); got != want || err != nil {
			t.Errorf("step %d: got %q, %v; want %q", step.Load(), got, err, want)
		}
		step.Add(1)
	}
}
