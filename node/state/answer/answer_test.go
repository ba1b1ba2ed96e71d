package answer

import (
	"testing"

	"meridian/admin/api"
	"meridian/node/nodetest"
)

func TestQuestionAndDescription(t *testing.T) {
	l := nodetest.Live(t, nodetest.Services)
	for _, tt := range []struct{ name, qualified, rcode, profile string }{
		{"single", "single.gtm.test.", "NOERROR", "single"},
		{"ns1.gtm.test", "ns1.gtm.test.", "NOERROR", ""},
		{"absent", "absent.gtm.test.", "NXDOMAIN", ""},
		{"example.org", "example.org.", "REFUSED", ""},
	} {
		q, err := Question(l.Service, api.ResolveRequest{Name: tt.name, Type: "A"})
		if err != nil {
			t.Fatal(err)
		}
		reply, err := l.View.Ask(q)
		got, trace := Describe(l, q, reply)
		if err != nil || got.Name != tt.qualified || got.Rcode != tt.rcode || got.Profile != tt.profile || (trace == nil) != (tt.profile == "") {
			t.Errorf("got %+v, %v; want %+v", got, err, tt)
		}
	}
}
