package dnssec

import (
	"fmt"
	"strings"
	"testing"

	"meridian/internal/network/dnswire"
	"meridian/node/declare/delegation"
	"meridian/node/nodetest"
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
	own := func(parent dnswire.Name) delegation.ParentDS { return delegation.ParentDS{Own: true, Parent: parent} }
	delegated := map[dnswire.Name]delegation.ParentDS{"b.a.zz.": own("a.zz."), "c.b.a.zz.": own("b.a.zz.")}
	undelegated := map[dnswire.Name]delegation.ParentDS{"c.b.a.zz.": own("b.a.zz.")}
	for _, tt := range []struct {
		parents            map[dnswire.Name]delegation.ParentDS
		before, next, want string
	}{
		{delegated, signedPlan + all, unsignedPlan + all, "[gtm.corp.zz. a.zz.]"},
		{delegated, signedPlan + all, except("a.zz", "b.a.zz") + all, "[a.zz.]"},
		{delegated, signedPlan + all, signedPlan + servedZones("a.zz"), "[]"},
		{delegated, signedPlan + all, except("c.b.a.zz") + servedZones("c.b.a.zz"), "[a.zz.]"},
		{delegated, except("a.zz") + all, except("a.zz") + servedZones("a.zz"), "[b.a.zz.]"},
		{undelegated, signedPlan + all, unsignedPlan + all, "[gtm.corp.zz. a.zz. b.a.zz.]"},
		{undelegated, signedPlan + all, signedPlan + servedZones("a.zz"), "[b.a.zz.]"},
	} {
		withCluster(t, 1, func(c *testCluster) {
			c.parents, c.parentErr = tt.parents, errTimeout
			before, next := nodetest.Compile(c, tt.before).Service, nodetest.Compile(c, tt.next).Service
			if got, _ := c.nodes[0].keys.zonesToCheck(c.Context(), before, next); fmt.Sprint(got) != tt.want {
				c.Errorf("got %s, want %s for:\n%s", got, tt.want, tt.next)
			}
		})
	}
}

func TestInnerZoneIsOnlyAsSecureAsTheOuterOne(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.secure()
		p, _ := c.ParentDS(c.Context(), zone)
		p.Own, p.Unanchored = true, "corp.zz."
		c.parents = map[dnswire.Name]delegation.ParentDS{zone: p}
		c.want(c.after(3).State, "awaiting-ds")
		c.parents, c.parentErr = nil, errTimeout
		c.want(c.after(3).Waiting, "the outer zone corp.zz. has no DS record")
		c.parentErr = nil
		c.want(c.after(3).State, "secure")
	})
}

// An unsigned plan from an old backup may hide the DS record of an inner zone too.
func TestParentsOfInnerZonesAreChecked(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.restart(0, unsignedPlan+servedZones("a.zz", "b.a.zz"), ringOf(1))
		n := c.nodes[0]
		c.want(n.keys.watchedZones(n.publisher.Load()), "b.a.zz.")
	})
}
