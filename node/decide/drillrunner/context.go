package drillrunner

import (
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxHostBytes limits the host names in the specification of a drill, which all nodes store.
const maxHostBytes = 600

// contextOf returns what the report of a drill says about the cluster.
func (d *Runner) contextOf(l *snapshot.Live, s *drill.Spec) drill.Context {
	c := drill.Context{
		Zone: strings.TrimSuffix(string(l.Service.Zones[0].Origin), "."), Person: api.DescribeCaller(s.By), DNSOnly: true,
	}
	for _, n := range d.opts.Peers.Registered() {
		if c.DNSOnly = c.DNSOnly && !n.Has(intent.RoleGateway); n.ID == d.opts.Peers.ID() {
			c.Version = n.Version
		}
	}
	drilled := map[routing.ProfileID]bool{}
	for _, id := range drilledProfiles(l, s) {
		if !l.Service.Unused(id) && len(endpointsAt(l, id, s.Location)) > 0 {
			drilled[id] = true
			ttl := time.Duration(l.Service.Plan.Profiles[id].TTL) * time.Second
			if c.TTL = max(c.TTL, ttl); !c.DNSOnly && len(l.Service.Uses[id].APIs) == 0 {
				c.UncountedTTL = max(c.UncountedTTL, ttl)
			}
		}
	}
	size := 0
	for _, host := range slices.Sorted(maps.Keys(l.Service.Hosts)) {
		if !drilled[l.Service.Hosts[host]] {
			continue
		}
		if size += len(host); size > maxHostBytes {
			c.MoreHosts++
		} else {
			c.Hosts = append(c.Hosts, host)
		}
	}
	return c
}
