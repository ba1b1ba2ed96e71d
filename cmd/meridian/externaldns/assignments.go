package externaldns

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// endpointName returns the name for a target. Overrides refer to names and outlive their endpoints,
// so a target must get the same one after any rollback or restart.
func (o owner) endpointName(target string) string {
	if recordType(target) == "CNAME" {
		label, _, _ := strings.Cut(target, ".")
		target = fmt.Sprintf("%.16s-%.4x", label, sha256.Sum256([]byte(target)))
	}
	return o.prefix() + "." + strings.ReplaceAll(target, ":", "-")
}

func (o owner) prefix() string { return endpointPrefix + o.cluster }

// newEndpoint returns an endpoint with the settings of its siblings.
func (o owner) newEndpoint(target string, siblings []object) object {
	e := object{"location": o.location}
	if len(siblings) > 0 {
		maps.Copy(e, siblings[0])
		delete(e, "endpointStatus")
	}
	e["name"], e["target"] = o.endpointName(target), target
	return e
}

// assignTargets returns the sorted endpoints for the targets of s. An overridden endpoint stays as it is.
// If all are overridden, the operator means the whole cluster, so none is added.
func (o owner) assignTargets(existing []object, s service, allOverridden bool) []object {
	out := slices.DeleteFunc(s.moveShares(existing), func(e object) bool { return !s.keeps(e) })
	for _, target := range s.targets {
		if allOverridden || find(out, "target", target) != nil || s.noGrowth && len(out) >= len(existing) {
			continue
		}
		e := o.newEndpoint(target, existing)
		for find(out, "name", text(e, "name")) != nil { // a share has taken the name to another target
			e["name"] = text(e, "name") + ".2"
		}
		out = append(out, e)
	}
	slices.SortFunc(out, func(a, b object) int {
		x, y := text(a, "target"), text(b, "target")
		return cmp.Or(cmp.Compare(recordType(x), recordType(y)), cmp.Compare(x, y))
	})
	return out
}

func (s service) keeps(e object) bool {
	return s.overridden[text(e, "name")] || slices.Contains(s.targets, text(e, "target"))
}

// moveShares returns copies of the endpoints. If all have overrides, those that still get a share of their
// clients take over new targets, so that the cluster gets no more clients than before.
func (s service) moveShares(existing []object) (out []object) {
	all := !slices.ContainsFunc(existing, func(e object) bool {
		return !s.overridden[text(e, "name")] && !s.hasShare[text(e, "name")]
	})
	added := slices.DeleteFunc(slices.Clone(s.targets), func(t string) bool { return find(existing, "target", t) != nil })
	for _, e := range existing {
		e = maps.Clone(e)
		if all && s.hasShare[text(e, "name")] && len(added) > 0 {
			i := max(0, slices.IndexFunc(added, func(t string) bool { return recordType(t) == recordType(text(e, "target")) }))
			e["target"] = added[i]
			added = slices.Delete(added, i, i+1)
		}
		out = append(out, e)
	}
	return out
}

// lost returns the endpoints that someone else has removed, for example with a rollback.
func (o owner) lost(profile object, s service) []object {
	own := o.endpoints(profile)
	return slices.DeleteFunc(slices.Clone(s.previous), func(e object) bool {
		return len(s.targets) == 0 || text(e, "location") != o.location || hasCounterpart(own, e)
	})
}

// restored returns copies of the endpoints with the lost ones, or nil if none is lost. Other changes need a
// second step, because the nodes show only the overrides of endpoints that are in the plan.
func (o owner) restored(profile object, s service) (out []object) {
	lost := o.lost(profile, s)
	if len(lost) == 0 {
		return nil
	}
	for _, e := range append(o.endpoints(profile), lost...) {
		if s.keeps(e) || hasCounterpart(s.previous, e) {
			out = append(out, maps.Clone(e))
		}
	}
	return out
}

func hasCounterpart(endpoints []object, e object) bool {
	return find(endpoints, "name", text(e, "name")) != nil || find(endpoints, "target", text(e, "target")) != nil
}

// find returns the first endpoint in which a key has the value, or nil.
func find(endpoints []object, key, value string) object {
	if i := slices.IndexFunc(endpoints, func(e object) bool { return text(e, key) == value }); i >= 0 {
		return endpoints[i]
	}
	return nil
}
