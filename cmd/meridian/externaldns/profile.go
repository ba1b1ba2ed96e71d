package externaldns

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// object is a profile or an endpoint. It is a map, so that keys of later releases survive an edit.
type object = map[string]any

const (
	endpointPrefix = "external-dns."

	// unusedIPv6 ends the name of a disabled endpoint, which tells the other clusters that this one has IPv6.
	unusedIPv6 = ".unused-ipv6"

	// vacant ends the name of a disabled endpoint, which shows that the cluster may add addresses although
	// all that it has left are overridden.
	vacant = ".vacant"

	// marker names a disabled endpoint that the last cluster leaves in a profile to which someone has added
	// endpoints, so that clusters can return.
	marker = "external-dns"
)

// owner is a cluster that has endpoints.
type owner struct{ cluster, location string }

// service is what a cluster asks for under one host name.
type service struct {
	host     string
	apex     bool
	targets  []string  // sorted; empty if the cluster no longer has the name
	settings *settings // nil keeps those in the plan
	noGrowth bool      // endpoints may be changed or removed, but not added

	inherited object // the keys that a new profile need not set
	overrides overrides
	online    []string // the targets that pass their health checks
}

func text(o object, key string) string {
	s, _ := o[key].(string)
	return s
}

func sameJSON(a, b any) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

func endpointsOf(profile object) (out []object) {
	list, _ := profile["endpoints"].([]any)
	for _, entry := range list {
		if e, ok := entry.(object); ok {
			out = append(out, e)
		}
	}
	return out
}

// clusterOf returns the cluster that owns an endpoint, or "" if someone else has made it.
// A rebuilt cluster with the same --cluster and location takes over the old endpoints.
func clusterOf(endpointName string) string {
	rest, managed := strings.CutPrefix(endpointName, endpointPrefix)
	if !managed {
		return ""
	}
	cluster, _, _ := strings.Cut(rest, ".")
	return cluster
}

// firstCluster returns the cluster that has been in a profile the longest, or "" if it has none.
func firstCluster(profile object) string {
	for _, e := range endpointsOf(profile) {
		if cluster := clusterOf(text(e, "name")); cluster != "" {
			return cluster
		}
	}
	return ""
}

func isPlaceholder(endpoint object) bool { return isPlaceholderName(text(endpoint, "name")) }

func isPlaceholderName(name string) bool {
	suffix := strings.TrimPrefix(name, endpointPrefix+clusterOf(name))
	return suffix == unusedIPv6 || suffix == vacant
}

func isMarker(endpoint object) bool {
	return text(endpoint, "name") == marker && text(endpoint, "endpointStatus") == "Disabled"
}

func isManaged(profile object) bool {
	return firstCluster(profile) != "" || slices.ContainsFunc(endpointsOf(profile), isMarker)
}

func recordType(target string) string {
	switch addr, _ := netip.ParseAddr(target); {
	case addr.Is4():
		return "A"
	case addr.Is6():
		return "AAAA"
	}
	return "CNAME"
}

func byType(targets []string) map[string][]string {
	out := map[string][]string{}
	for _, t := range targets {
		out[recordType(t)] = append(out[recordType(t)], t)
	}
	return out
}

func targetsOf(endpoints []object) (out []string) {
	for _, e := range endpoints {
		if target := text(e, "target"); target != "" {
			out = append(out, target)
		}
	}
	return out
}

func sortedTargets(endpoints []object) []string {
	return slices.Sorted(slices.Values(targetsOf(endpoints)))
}

func (o owner) owns(endpoint object) bool { return clusterOf(text(endpoint, "name")) == o.cluster }

func (o owner) endpoints(profile object) []object {
	return slices.DeleteFunc(endpointsOf(profile), func(e object) bool { return !o.owns(e) })
}

func (o owner) inUse(profile object) []object {
	return slices.DeleteFunc(o.endpoints(profile), isPlaceholder)
}

// desired returns the profile that results if o asks for s. A profile that does not exist is nil.
// It does not modify current, and applying it to its own result changes nothing.
func (o owner) desired(current object, s service, found problems) object {
	if err := o.checkOwnership(current); err != nil {
		found[reasonNotOwned] = err.Error()
		return current
	}
	if len(o.endpoints(current)) == 0 && (s.settings == nil || len(s.targets) == 0) {
		return current
	}
	all := slices.DeleteFunc(endpointsOf(current), isMarker)
	position := slices.IndexFunc(all, o.owns) // it is kept, because the first cluster decides the settings
	if position < 0 {
		position = len(all)
	}
	all = slices.Insert(slices.DeleteFunc(all, o.owns), position, o.desiredEndpoints(current, s, found)...)
	if len(all) == 0 {
		return nil
	}
	if !slices.ContainsFunc(all, func(e object) bool { return clusterOf(text(e, "name")) != "" }) {
		last := maps.Clone(o.endpoints(current)[0])
		last["name"], last["endpointStatus"] = marker, "Disabled"
		all = append(all, last)
	}
	next := maps.Clone(current)
	if next == nil {
		check := object{}
		if shared, _ := s.inherited["monitorConfig"].(object); shared["initial"] == nil {
			check["initial"] = "wait" // Kubernetes can publish an address before it serves
		}
		next = object{"monitorConfig": check}
	}
	setEndpoints(next, all, s.apex)
	if s.settings != nil && len(s.targets) > 0 {
		o.setSharedSettings(next, s.settings, found)
	}
	return next
}

func (o owner) checkOwnership(profile object) error {
	if profile != nil && !isManaged(profile) {
		return fmt.Errorf("profile %s was not created by ExternalDNS; use another host name", text(profile, "name"))
	}
	for _, e := range o.endpoints(profile) {
		if location := text(e, "location"); location != o.location {
			return fmt.Errorf("endpoint %s belongs to the location %s; give each cluster a different --cluster",
				text(e, "name"), location)
		}
	}
	return nil
}

// setEndpoints sets the endpoints of a profile, and the keys that their mix of targets requires.
// Load balancer names are answered as CNAMEs, but are flattened at an apex or if they are mixed with addresses.
func setEndpoints(profile object, endpoints []object, apex bool) {
	list := make([]any, len(endpoints))
	for i, e := range endpoints {
		list[i] = e
	}
	profile["endpoints"] = list
	types := byType(targetsOf(endpoints))
	if types["CNAME"] != nil && (apex || len(types) > 1) {
		profile["flatten"] = true
	}
	if types["AAAA"] != nil && len(types) > 1 {
		profile["partialFamilies"] = true
	} else if profile["sameEndpoint"] == nil {
		delete(profile, "partialFamilies")
	}
}

func (o owner) setSharedSettings(profile object, s *settings, found problems) {
	switch first := firstCluster(profile); {
	case first == o.cluster:
		profile["trafficRoutingMethod"], profile["ttl"] = s.method, s.ttl
	case text(profile, "trafficRoutingMethod") != s.method || !sameJSON(profile["ttl"], s.ttl):
		found[reasonConflict] = fmt.Sprintf(
			"this cluster asks for the method %s and a TTL of %d, but the first cluster, %s, has set %v and %v",
			s.method, s.ttl, first, profile["trafficRoutingMethod"], profile["ttl"])
	}
}
