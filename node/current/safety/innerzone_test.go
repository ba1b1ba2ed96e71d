package safety

import (
	"fmt"
	"strings"
	"testing"

	"meridian/node/support/nodetest"
)

func TestUnsignedInnerZone(t *testing.T) {
	const plan = `name: shop
zone: gtm.test
nameServers: [{name: ns.other.test}]
profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
hostnames: [{name: c.b.a.test, dns: zone}, {name: a.test, dns: zone}, {name: b.a.test, dns: zone}]
dnssec: `
	const off, on = "{enabled: false}", "{enabled: true}"
	const outerOnly, exceptMiddle = "{zones: [{name: a.test, enabled: true}]}", "{enabled: true, zones: [{name: b.a.test, enabled: false}]}"
	for _, c := range []struct {
		name, before, next string
		held, warned       bool
	}{
		{"all zones are signed", off, on, false, false},
		{"all zones stop signing", on, off, false, false},
		{"an unrelated zone stops signing", on, "{enabled: true, zones: [{name: gtm.test, enabled: false}]}", false, false},
		{"only the DS record is deleted", on, "{enabled: true, zones: [{name: b.a.test, deleteDS: true}]}", false, false},
		{"an inner zone stops signing", on, exceptMiddle, true, true},
		{"only the outer zone starts signing", off, outerOnly, true, true},
		{"a zone two levels down stops signing", exceptMiddle, outerOnly, true, true},
		{"the active plan has the same risk", outerOnly, outerOnly, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			before, next := nodetest.Compile(t, plan+c.before), nodetest.Compile(t, plan+c.next)
			if got := CheckInnerZones(before, next, nil); strings.Contains(fmt.Sprint(got), RuleInnerZone) != c.held {
				t.Errorf("got %v, want held to be %v", got, c.held)
			}
			if got := CheckInnerZones(before, next, []string{RuleInnerZone}); len(got) > 0 {
				t.Errorf("with a bypass: got %v", got)
			}
			if got := fmt.Sprint(next.Service.Warnings); strings.Contains(got, "inside a signed zone") != c.warned {
				t.Errorf("got the warnings %s, want warned to be %v", got, c.warned)
			}
		})
	}
}
