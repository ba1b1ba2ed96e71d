package dnsserver

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// aliasWorld answers Germans with an IPv4 address, Americans with an IPv6 address and nobody else.
// The profile is at the apex, at "pay" and at a wildcard.
func aliasWorld(t *testing.T, signed bool) *signedWorld {
	t.Helper()
	p := profile("p", routing.Geographic, 30,
		geo(addressEndpoint("de", "198.51.100.1"), "DE"), geo(addressEndpoint("us", "2001:db8::1"), "US"))
	p.Strict, p.NoMatchNoData, p.PartialFamilies = true, true, true
	named := profile("named", routing.Geographic, 30, geo(nameEndpoint("de", "de.example.net."), "DE"))
	named.Strict, named.NoMatchNoData = true, true
	structure, err := routing.Build(&routing.Plan{Profiles: []routing.Profile{p, named}}, testClients(t))
	if err != nil {
		t.Fatal(err)
	}
	records, problems := dnswire.ParseRecords("@ MX 1 mail\npay TXT hello\nmeridian-no-a.taken TXT mine", testZone, 300)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	w := newSignedWorld(t, 1000)
	w.content = Content{
		Snapshot: structure.Publish(structure.NewState(), nil).Exact(), ZoneKeys: w.content.ZoneKeys,
		Zones: []Zone{{
			Origin: testZone, NameServers: []NameServer{{Name: "ns.example.net."}}, Records: records,
			Profiles: map[dnswire.Name]routing.ProfileID{
				testZone: 0, "pay." + testZone: 0, "*.wild." + testZone: 0, "taken." + testZone: 0, "named." + testZone: 1,
			},
		}},
	}
	if !signed {
		w.content.ZoneKeys, w.keys = nil, nil
	}
	w.publish()
	return w
}

// summary returns the data of the answer or else the status, and the scope.
func summary(m *dns.Msg) string {
	out := dns.RcodeToString[m.Rcode]
	if len(m.Answer) > 0 {
		out = strings.TrimPrefix(m.Answer[0].String(), m.Answer[0].Header().String())
	}
	return fmt.Sprintf("%s /%d", out, dnswire.SubnetScope(m))
}

func TestEmptyAnswersAreNotShared(t *testing.T) {
	const german, other = " +subnet=81.0.0.0/24", " +subnet=9.9.9.0/24"
	long := strings.Repeat(strings.Repeat("x", 58)+".", 4) + "wild.gtm.test."
	for _, signed := range []bool{false, true} {
		apex := "meridian-no-a.gtm.test. /8"
		if signed {
			apex = "NOERROR /8"
		}
		w := aliasWorld(t, signed)
		for _, tt := range [][2]string{
			{"A pay.gtm.test." + other, "meridian-no-a.pay.gtm.test. /8"},
			{"AAAA pay.gtm.test." + german, "meridian-no-aaaa.pay.gtm.test. /16"},
			{"AAAA pay.gtm.test. +subnet=2a00::/56", "meridian-no-aaaa.pay.gtm.test. /16"},
			{"A x.wild.gtm.test." + other, "meridian-no-a.x.wild.gtm.test. /8"},
			{"TXT named.gtm.test." + other, "meridian-no-address.named.gtm.test. /2"},
			{"A gtm.test." + other, apex},

			// An alias lacks its types for every client, and has the other records of its name.
			{"AAAA meridian-no-aaaa.pay.gtm.test. +subnet=8.0.0.0/24", "NOERROR /0"},
			{"A meridian-no-a.x.wild.gtm.test." + german, "NOERROR /0"},
			{"TXT meridian-no-address.named.gtm.test." + german, "NOERROR /0"},
			{"A meridian-no-aaaa.pay.gtm.test." + german, "198.51.100.1 /16"},
			{"A meridian-no-aaaa.pay.gtm.test." + other, "meridian-no-a-aaaa.pay.gtm.test. /8"},
			{"TXT meridian-no-a.pay.gtm.test." + other, `"hello" /0`},
			{"MX meridian-no-a.gtm.test." + other, "1 mail.gtm.test. /0"},
			{"NS meridian-no-a.gtm.test." + other, "NOERROR /0"},

			// These get no alias.
			{"A pay.gtm.test.", "NOERROR /0"},
			{"MX pay.gtm.test." + other, "NOERROR /0"},
			{"A taken.gtm.test." + other, "NOERROR /8"},
			{"A " + long + other, "NOERROR /8"},
		} {
			if got := summary(w.ask(tt[0])); got != tt[1] {
				t.Errorf("signed %v, %s: got %s, want %s", signed, tt[0], got, tt[1])
			}
		}
	}
}

func TestEmptyAliasesDuringAnUpgrade(t *testing.T) {
	w := aliasWorld(t, false)
	for old, want := range map[bool]string{true: "_no-aaaa.pay.gtm.test. /16", false: "meridian-no-aaaa.pay.gtm.test. /16"} {
		w.worker.server.options.OldAliases = func() bool { return old }
		if got := summary(w.ask("AAAA pay.gtm.test. +subnet=81.0.0.0/24")); got != want {
			t.Errorf("old aliases %v: got %s, want %s", old, got, want)
		}
		if got := summary(w.ask("A _no-aaaa.pay.gtm.test. +subnet=81.0.0.0/24")); got != "198.51.100.1 /16" {
			t.Errorf("old aliases %v: got %s for an old alias, want the address", old, got)
		}
	}
}

func TestAskShowsAnEmptyAnswerWithoutRecords(t *testing.T) {
	got, err := newWorld(t).view.Ask(Question{
		Name: "strict.gtm.test.", Type: dns.TypeA, Client: netip.MustParsePrefix("9.9.9.0/24"), Resolver: netip.IPv6Loopback(),
	})
	if err != nil || len(got.Answers) != 0 || !got.Decided {
		t.Errorf("got %+v and %v, want a decision without records", got, err)
	}
}
