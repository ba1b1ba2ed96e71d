package dnssec

import (
	"fmt"
	"strings"
	"testing"

	"meridian/node/support/nodetest"
)

// twoZones returns a plan that also serves and signs another zone, and has settings for the main one.
func twoZones(other, settings string) string {
	return strings.Replace(signedPlan, "true", "true, zones: [{name: gtm.corp.zz, "+settings+"}]", 1) + servedZones(other)
}

func servedZones(names ...string) string {
	text := "profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]\nhostnames:\n"
	for _, name := range names {
		text += "  - {name: " + name + ", dns: zone}\n"
	}
	return text
}

func TestOneZoneIsSwitched(t *testing.T) {
	const other = "other.zz."
	withCluster(t, 2, func(c *testCluster) {
		c.withoutDS = other
		on, deleting, off := twoZones(other, "enabled: true"), twoZones(other, "deleteDS: true"), twoZones(other, "enabled: false")
		c.nodes[1].old = true
		c.want(c.apply(off), "n1 runs a release without dnssec.zones")
		c.nodes[1].old = false
		c.want(c.apply(off), "applied")
		c.want(c.after(25).State, "unsigned")
		c.want(c.nodes[0].keys.hasRecord(zone), "false")
		c.want(c.apply(on), "applied")
		c.want(c.after(3).State, "publishing")
		c.want(c.after(25).State, "awaiting-ds")
		c.publishDS()
		c.want(c.after(3).State, "secure")

		c.want(c.apply(off), "gtm.corp.zz. must stay signed")
		c.restart(1, off, ringOf(1))
		c.wantAnswers("signed signed")
		c.want(c.apply(deleting), "applied")
		c.want(c.rollover(0), "deleteDS is set")
		c.ds = nil
		c.want(c.after(5).State, "removing-ds")
		c.want(c.apply(off), "may have cached")
		c.after(60)
		c.want(c.apply(off), "applied")
		c.after(5)
		c.wantAnswers("unsigned unsigned")
		for _, n := range c.nodes {
			status, _ := n.keys.DNSSEC(c.Context())
			c.want(fmt.Sprintln(status.Zones[1].State, status.Zones[1].DSMayExist, n.publisher.Load().ZoneKeys[c.withoutDS] != nil), "awaiting-ds true true")
		}
	})
}

func TestNestedZonesToCheck(t *testing.T) {
	all := servedZones("a.zz", "b.a.zz", "c.b.a.zz")
	except := func(names ...string) string {
		return unsignedPlan + "dnssec: {enabled: true, zones: [{name: " + strings.Join(names, ", enabled: false}, {name: ") + ", enabled: false}]}\n"
	}
	for _, c := range []struct{ before, next, want string }{
		{signedPlan + all, unsignedPlan + all, "[gtm.corp.zz. a.zz.]"},
		{signedPlan + all, except("a.zz", "b.a.zz") + all, "[a.zz.]"},
		{signedPlan + all, signedPlan + servedZones("a.zz"), "[]"},
		{signedPlan + all, except("c.b.a.zz") + servedZones("c.b.a.zz"), "[a.zz.]"},
		{except("a.zz") + all, except("a.zz") + servedZones("a.zz"), "[b.a.zz.]"},
	} {
		if got := fmt.Sprint(zonesToCheck(nodetest.Compile(t, c.before).Service, nodetest.Compile(t, c.next).Service)); got != c.want {
			t.Errorf("got %s, want %s for:\n%s", got, c.want, c.next)
		}
	}
}
