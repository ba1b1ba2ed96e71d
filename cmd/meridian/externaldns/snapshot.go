package externaldns

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/routing"
)

// snapshot is the part of the plan that the token can read.
type snapshot struct {
	owner
	plan      string                  // its hash
	zones     []string                // the main zone is the first
	limitedTo []string                // the profiles of a team's token
	inherited object                  // see configs.Bundle.Inherited
	profiles  map[string]api.Resource // by host name
	overrides map[string]overrides    // by host name
	assigned  map[string]bool         // the names and wildcards in hostnames that lead to a profile
}

func (p *Provider) read(ctx context.Context) (*snapshot, error) {
	c := p.options.Client
	status, err := p.status(ctx)
	if err != nil {
		return nil, err
	}
	profiles, err := c.Resources(ctx, "profile", "")
	if err != nil {
		return nil, err
	}
	locations, err := c.Locations(ctx)
	if err != nil {
		return nil, err
	}
	hostnames, err := c.Resources(ctx, "hostname", "")
	if err != nil {
		return nil, err
	}
	s := &snapshot{
		plan: status.Plan.Hash, limitedTo: status.LimitedTo, inherited: status.ProfileDefaults,
		profiles: map[string]api.Resource{}, assigned: map[string]bool{},
	}
	for _, r := range hostnames.Resources {
		s.assigned[canonical(r.Name)] = r.Value["staticApex"] != true
	}
	s.cluster = p.options.Cluster
	for _, zone := range append([]string{status.Zone}, p.options.Zones...) {
		s.zones = append(s.zones, canonical(zone))
	}
	s.readOverrides(status.Problems)
	for _, r := range profiles.Resources {
		if host := s.hostOf(r.Name); s.serves(host) {
			s.profiles[host] = r
		}
	}
	return s, s.resolveLocations(locations, p.options.Location)
}

// status moves to another server if this one has an old plan, which could make a change look unnecessary.
func (p *Provider) status(ctx context.Context) (api.Status, error) {
	status, err := p.options.Client.Status(ctx)
	if err != nil || status.Nodes.Good == status.Nodes.Total {
		return status, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return p.options.Client.PreferNewestPlan(ctx, status), nil
}

// resolveLocations finds the ID of the cluster's location, and of those in its endpoints, where a person may have
// used another spelling.
func (s *snapshot) resolveLocations(all api.Locations, name string) error {
	names := routing.LocationNames{}
	var ids []string
	for i := range all.Locations {
		l := &all.Locations[i]
		names.Add(routing.LocationName(l.ID), l.Name)
		ids = append(ids, l.ID)
	}
	id, found := names.Find(name)
	if !found {
		return fmt.Errorf("--location: %q is not in the plan, which has %s", name, configs.Listed(ids))
	}
	s.location = string(id)
	for _, profile := range s.profiles {
		for _, e := range s.endpoints(profile.Value) {
			if other, found := names.Find(text(e, "location")); found && other == id {
				e["location"] = s.location
			}
		}
	}
	return nil
}

// canonical returns the usual spelling of a host name or an address.
func canonical(name string) string {
	if addr, err := netip.ParseAddr(name); err == nil {
		return addr.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(name, "."))
}

func (s *snapshot) hostOf(profile string) string {
	switch {
	case profile == "@":
		return s.zones[0]
	case strings.HasSuffix(profile, "."):
		return canonical(profile)
	}
	return canonical(profile + "." + s.zones[0])
}

func (s *snapshot) profileName(host string) string {
	return string(configs.CanonicalProfileName(s.zones[0], host+"."))
}

func (s *snapshot) serves(host string) bool {
	return slices.ContainsFunc(s.zones, func(zone string) bool { return strings.HasSuffix("."+host, "."+zone) })
}

// targets returns the targets that this cluster has for a host name.
func (s *snapshot) targets(host string) []string {
	return targetsOf(s.endpoints(s.profiles[host].Value))
}

// defaultTTL returns the TTL of a host name that has none in Kubernetes.
func (s *snapshot) defaultTTL() int {
	if ttl, ok := s.inherited["ttl"].(float64); ok {
		return int(ttl)
	}
	return configs.DefaultTTL(false)
}

// hosts returns the host names for which this cluster has targets.
func (s *snapshot) hosts() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.profiles)), func(h string) bool { return s.targets(h) == nil })
}

func hasTargets(rrtype string) bool { return rrtype == "A" || rrtype == "AAAA" || rrtype == "CNAME" }

// group sorts records by host name, and leaves out other zones and record types.
func (s *snapshot) group(records []record) map[string][]record {
	out := map[string][]record{}
	for _, r := range records {
		usable := len(r.Targets) > 0 && hasTargets(r.Type)
		if host := canonical(r.Name); usable && s.serves(host) {
			out[host] = append(out[host], r)
		}
	}
	return out
}

// mergeTargets returns the targets of a host name's records. As in ExternalDNS, addresses take precedence over names.
func mergeTargets(records []record) []string {
	var all []string
	for _, r := range records {
		for _, t := range r.Targets {
			all = append(all, canonical(t))
		}
	}
	slices.Sort(all)
	types := byType(slices.Compact(all))
	if addresses := slices.Concat(types["A"], types["AAAA"]); len(addresses) > 0 {
		return addresses
	}
	return types["CNAME"]
}

// recordsOf returns a record for each type among the targets.
func recordsOf(host string, targets []string, properties []property) (out []record) {
	types := byType(targets)
	for _, t := range slices.Sorted(maps.Keys(types)) {
		out = append(out, record{Name: host, Type: t, Targets: types[t], Properties: properties})
	}
	return out
}
