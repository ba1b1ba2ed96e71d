package dnsserver

import (
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

func TestUnknownLabel(t *testing.T) {
	world := newWorld(t)
	wildcard, problems := dnswire.ParseRecords("* A 192.0.2.99\n", testZone, 300)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	content := world.content
	content.Zones = []Zone{world.zone(t)}
	content.Zones[0].Records = append(content.Zones[0].Records, wildcard...)
	withWildcard, err := Build(content, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, view := range map[string]*View{"no wildcard": world.view, "wildcard": withWildcard} {
		var got string
		o := unlimited()
		o.UnknownLabel = func(label []byte, resolver netip.Addr, _ time.Time) { got = string(label) + " " + resolver.String() }
		w := newTestWorker(t, o, view)
		for _, c := range []struct {
			name   string
			rrtype uint16
			subnet string
			want   string
		}{
			{"token.gtm.test.", dns.TypeA, "", "token 203.0.113.53"},
			{"ToKeN.gTm.TeSt.", dns.TypeAAAA, "", "token 203.0.113.53"},
			{"token.gtm.test.", dns.TypeNS, "", "token 203.0.113.53"}, // QNAME minimisation as in RFC 7816
			{"token.gtm.test.", dns.TypeA, "0.0.0.0/0", "token 203.0.113.53"},
			{"token.gtm.test.", dns.TypeA, "81.0.0.0/24", ""},
			{"token.mail.gtm.test.", dns.TypeA, "", ""},
			{"contoso.gtm.test.", dns.TypeA, "", ""},
			{"gtm.test.", dns.TypeA, "", ""},
			{"token.other.test.", dns.TypeA, "", ""},
		} {
			q := Question{Name: dnswire.Name(c.name), Type: c.rrtype}
			q.Client, _ = netip.ParsePrefix(c.subnet)
			msg, err := q.pack()
			if err != nil {
				t.Fatal(err)
			}
			got = ""
			w.respond(nil, msg, someClient(UDP), time.Now())
			if got != c.want {
				t.Errorf("%s: %+v: got %q, want %q", name, q, got, c.want)
			}
		}
	}
}
