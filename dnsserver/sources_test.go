package dnsserver

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"meridian/dnsserver/dnsconfig"
	"meridian/routing"
)

func privateSources() dnsconfig.Sources {
	return dnsconfig.Sources{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("fd00::/8")}
}

func TestLimitedZone(t *testing.T) {
	w := newSignedWorld(t, 1e6)
	w.content.Zones[0].Sources = privateSources()
	w.publish()
	for _, w.peer.Transport = range []Transport{UDP, TCP} {
		for addr, allowed := range map[string]bool{"10.1.2.3": true, "fd00::1": true, "11.0.0.1": false, "2002:a01:203::1": false} {
			w.peer.Addr = netip.MustParseAddr(addr)
			for _, line := range []string{"A single.gtm.test", "A missing.gtm.test", "NS gtm.test", "TXT x.wild.gtm.test", "NSEC gtm.test"} {
				m := w.ask(line + " +subnet=10.0.0.0/24")
				if refused := m.Rcode == dns.RcodeRefused && len(m.Answer)+len(m.Ns) == 0; refused == allowed {
					t.Errorf("%s from %s: got %v", line, addr, m)
				}
			}
			w.expect("DNSKEY gtm.test", "NOERROR DNSKEY")
		}
	}
	w.content.ZoneKeys, w.peer = nil, someClient(UDP)
	w.publish()
	w.expect("SOA gtm.test", "REFUSED")
	for checks, want := range map[bool]string{false: "NOERROR", true: "REFUSED"} {
		got, err := w.worker.view().Ask(Question{Name: "single.gtm.test.", Type: dns.TypeA, Resolver: w.peer.Addr, ChecksSource: checks})
		if err != nil || got.Rcode != want {
			t.Errorf("ChecksSource %t: got %+v, %v; want %s", checks, got, err, want)
		}
	}
}

func TestLimitedProfile(t *testing.T) {
	w := newSignedWorld(t, 1e6)
	z := &w.content.Zones[0]
	z.ProfileSources = make(dnsconfig.ProfileSources, len(w.plan.Profiles))
	for _, name := range []routing.ProfileName{"single", "alias", "apex"} {
		id, _ := w.structure.ProfileID(name)
		z.ProfileSources[id] = privateSources()
	}
	z.Profiles["*.apps.gtm.test."] = z.Profiles["single.gtm.test."]
	w.publish()
	for line, want := range map[string]string{
		"A single.gtm.test +subnet=10.0.0.0/24": "REFUSED",
		"HTTPS single.gtm.test":                 "REFUSED",
		"A meridian-no-aaaa.single.gtm.test":    "REFUSED",
		"A x.apps.gtm.test":                     "REFUSED",
		"MX alias.gtm.test":                     "REFUSED",
		"ANY single.gtm.test":                   "NOERROR HINFO",
		"A www-api.gtm.test":                    "NOERROR CNAME",
		"CAA gtm.test":                          "NOERROR CAA",
		"A api.gtm.test":                        "NOERROR A",
	} {
		w.expect(line, want)
	}
	w.peer.Addr = netip.MustParseAddr("10.1.2.3")
	w.expect("A www-api.gtm.test", "NOERROR CNAME A")
	query, buf := mustQuery(t, "A single.gtm.test"), make([]byte, 0, maxUDP)
	if got := testing.AllocsPerRun(200, func() { w.worker.respond(buf, query, w.peer, w.now) }); got != 0 {
		t.Errorf("got %v allocations, want none", got)
	}
}
