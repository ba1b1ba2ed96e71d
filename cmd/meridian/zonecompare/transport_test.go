package zonecompare

import (
	"net"
	"slices"
	"testing"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

func TestTransfer(t *testing.T) {
	records, errs := dnswire.ParseRecords("@ SOA ns admin 1 2h 1h 1w 30\na AMTRELAY 10 1 1 192.0.2.1", "z.test.", 60)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	soa, relay := records[0].RR, records[1].RR
	for name, test := range map[string]struct {
		messages [][]dns.RR
		complete bool
	}{
		"one message":    {[][]dns.RR{{soa, relay, soa}}, true},
		"three messages": {[][]dns.RR{{soa}, {relay}, {soa}}, true},
		"no final SOA":   {[][]dns.RR{{soa, relay}}, false},
		"no initial SOA": {[][]dns.RR{{relay, soa}}, false},
		"no records":     {[][]dns.RR{{}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := &dns.Server{Listener: l, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
				defer w.Close()
				for _, answer := range test.messages {
					w.WriteMsg((&dns.Msg{Answer: answer}).SetReply(query))
				}
			})}
			go server.ActivateAndServe()
			defer server.Shutdown()
			names := Names{}
			err = (&Server{Address: l.Addr().String(), origin: "z.test."}).transfer(t.Context(), names)
			if (err == nil) != test.complete || test.complete && !slices.Contains(names["a.z.test."], dns.TypeAMTRELAY) {
				t.Errorf("got %v, %v, want complete = %t", names, err, test.complete)
			}
		})
	}
}
