package externaldns

import (
	"maps"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
)

// override is the extent to which an operator has taken an endpoint out of service. Stricter ones are greater.
type override int

const (
	noOverride override = iota
	restricted          // disabled for a share of its clients
	forced              // its health status is forced up or down
	disabled
)

// overrides has the overrides of one profile by endpoint name.
type overrides map[string]override

func (all overrides) covers(endpoint object) bool { return all[text(endpoint, "name")] != noOverride }

// servesIPv6 reports whether an IPv6 address is in service without an override.
func (all overrides) servesIPv6(endpoints []object) bool {
	return slices.ContainsFunc(endpoints, func(e object) bool {
		return isIPv6(text(e, "target")) && !isPlaceholder(e) && !all.covers(e)
	})
}

// readOverrides takes the overrides from the status, which also has those of endpoints that have left the plan.
func (s *snapshot) readOverrides(status []api.Problem) {
	s.overrides = map[string]overrides{}
	kinds := map[string]override{
		catalogue.SwitchedOff: disabled, catalogue.PartlyDrained: restricted, catalogue.VerdictForced: forced,
	}
	for i := range status {
		kind, path, _ := strings.Cut(status[i].Subject, "/")
		if kind != "endpoint" && kind != "target" {
			continue
		}
		profile, name, _ := strings.Cut(path, "/")
		host := s.hostOf(profile)
		if s.overrides[host] == nil {
			s.overrides[host] = overrides{}
		}
		s.overrides[host][name] = max(s.overrides[host][name], kinds[status[i].Code])
	}
}

// withLive adds the overrides that the endpoints show. It also counts those that the plan disables.
func (all overrides) withLive(live []api.Endpoint) overrides {
	out := overrides{}
	maps.Copy(out, all)
	for i := range live {
		e := &live[i]
		if e.Status != "Enabled" {
			out[e.Name] = disabled
		} else if slices.ContainsFunc(e.Settings, isShare) {
			out[e.Name] = max(out[e.Name], restricted)
		}
	}
	return out
}

func isShare(s api.Setting) bool {
	return s.Property == "shed" && s.Intent != nil && s.Effective != "0"
}

// holdAdditions removes from next the endpoints that would return a cluster to service.
// If only overridden ones remain because Kubernetes has removed the others, it adds the vacant placeholder.
// If a cluster has one endpoint per address and all have overrides, additions resume when an operator
// removes an override, or creates the endpoint external-dns.CLUSTER.TARGET for a missing target.
func (o owner) holdAdditions(current, next []object, all overrides) []object {
	free := slices.DeleteFunc(slices.Clone(current), func(e object) bool {
		return text(e, "name") == o.mainName()+unusedIPv6 || all.covers(e) && !isPlaceholder(e)
	})
	overridden := slices.DeleteFunc(slices.Clone(next), func(e object) bool { return !all.covers(e) })
	switch {
	case all[o.mainName()] != noOverride:
		if !all.servesIPv6(current) {
			return overridden
		}
	case len(overridden) < 2: // the override is meant for one address
	case len(free) == 0 && len(current) > 1: // every address has an override
		return overridden
	case len(overridden) == len(next):
		for _, target := range targetsOf(free) {
			if find(next, "target", target) == nil {
				return append(next, o.placeholder(vacant, target))
			}
		}
	}
	return next
}

// reportHeld reports a problem if overrides keep the endpoints from having exactly the targets of s.
func (s service) reportHeld(endpoints []object, found problems) {
	var names []string
	for _, e := range endpoints {
		if s.overrides.covers(e) && !isPlaceholder(e) {
			names = append(names, text(e, "name"))
		}
	}
	inUse := slices.DeleteFunc(slices.Clone(endpoints), isPlaceholder)
	if names != nil && !slices.Equal(sortedTargets(inUse), slices.Sorted(slices.Values(s.targets))) {
		found[reasonHeld] = "addresses are kept or left out while these endpoints have overrides (see meridian status): " +
			configs.Listed(names)
	}
}
