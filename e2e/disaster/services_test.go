//go:build linux

package disaster

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// addServices adds the services pay and shop to the document of init. Their applications use
// other ports of the same servers.
//
// With gateways, each service has a pool with healthOf. Without them, pay has targets that
// belong to the locations, and shop has its own check of the locations' addresses.
func (c *cluster) addServices(t *testing.T, dir string) {
	document := strings.Replace(hosttest.Read(t, dir+"/service.yaml"), "prefer: region\n", "prefer: region\n      healthOf: location\n", 1)
	insert := func(list, format string, args ...any) {
		document = strings.Replace(document, "\n"+list+":\n", "\n"+list+":\n  - "+fmt.Sprintf(format, args...)+"\n", 1)
	}
	for i, name := range []string{"pay", "shop"} {
		other, port := &cluster{setup: c.setup, host: name + strings.TrimPrefix(serviceHost, "www")}, uint16(9001+i)
		c.others = append(c.others, other)
		var endpoints, members []string
		for _, r := range c.regions {
			if c.witness && r == c.regions[2] {
				continue
			}
			own, target := *r, ""
			own.backend = netip.AddrPortFrom(r.backend.Addr(), port)
			other.regions = append(other.regions, &own)
			if c.dnsOnly && name == "pay" {
				target = ", target: " + r.backend.Addr().String()
			}
			endpoints = append(endpoints, fmt.Sprintf("{name: %s, location: %[1]s%s}", r.name, target))
			members = append(members, fmt.Sprintf("{id: %s-%s}", name, r.name))
			insert("backends", `{name: %s-%s, region: %[2]s, url: "http://%s", probe: {path: /}}`, name, r.name, own.backend)
		}
		check := ""
		if c.dnsOnly {
			check = fmt.Sprintf(", monitorConfig: {port: %d}", port)
		}
		insert("profiles", "{name: %s, endpoints: [%s]%s}", name, strings.Join(endpoints, ", "), check)
		insert("backends", "{name: %s, type: Pool, pool: {prefer: region, healthOf: location, services: [%s]}}", name, strings.Join(members, ", "))
		insert("apis", "{name: %s, hosts: [%s], backend: %[1]s}", name, other.host)
	}
	hosttest.Write(t, dir, "service.yaml", document)
}

// startServices starts the applications of the other services.
func (c *cluster) startServices(t *testing.T) {
	for _, other := range c.others {
		other.path, other.ttl, other.internet, other.nodes, other.roots = c.path, c.ttl, c.internet, c.nodes, c.roots
		for _, r := range other.regions {
			r.startApplication(t)
		}
	}
}

// twoServicesKilled kills the application of www in a region, and that of pay in the next one.
func twoServicesKilled() fault {
	f := applicationKilled()
	kill := f.inject
	if testing.Short() {
		f.duration = 45 * time.Second // a shorter TTL does not speed up the checks of pools
	}
	f.inject = func(t *testing.T, c *cluster, r *region) func() {
		next := c.others[0].regions[slices.Index(c.regions, r)+1]
		next.affected = true
		www, pay := kill(t, c, r), kill(t, c, next)
		return func() { www(); pay() }
	}
	return f
}

// checkServices judges the other services. Those that the fault has affected must meet the
// row's expectation. The rest must not have noticed anything.
func (tr *trial) checkServices(t *testing.T, res *result) {
	for _, other := range tr.others {
		own, s := &trial{cluster: other}, tr.stages[0]
		for i, r := range other.regions {
			if r.affected = r.affected || tr.row.fault.silent && tr.regions[i].affected; r.affected {
				own.broken = append(own.broken, r.public()...)
			}
		}
		want := tr.row.want
		if own.broken == nil {
			want = both(staysInDNS, noFailures)
		}
		own.stages = []stage{{s.start, s.end, own.broken}}
		t.Run(other.host, func(t *testing.T) { own.judge(t, want, res) })
	}
}
