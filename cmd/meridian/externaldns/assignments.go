package externaldns

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Overrides refer to the names of endpoints, so a name says what its override covers:
//
//	external-dns.CLUSTER         the cluster's only target, whichever that is
//	external-dns.CLUSTER.ipv6    the only IPv6 address of a dual-stack cluster, whichever that is
//	external-dns.CLUSTER.TARGET  one of several targets
//
// A target gets the name with the strictest override, so rollbacks and restarts do not end an override.
// Endpoints without overrides are renamed when the number of targets changes. If one is disabled during its
// renaming, for example at a node that is cut off, the override applies only from the next synchronization.

func (o owner) mainName() string { return endpointPrefix + o.cluster }

func (o owner) ipv6Name() string { return o.mainName() + ".ipv6" }

func (o owner) targetName(target string) string {
	if recordType(target) == "CNAME" {
		label, _, _ := strings.Cut(target, ".")
		target = fmt.Sprintf("%.16s-%.4x", label, sha256.Sum256([]byte(target)))
	}
	return o.mainName() + "." + strings.ReplaceAll(target, ":", "-")
}

func isIPv6(target string) bool { return recordType(target) == "AAAA" }

// assignNames returns the targets of s by endpoint name.
func (o owner) assignNames(existing []object, s service) map[string]string {
	main, ipv6 := slices.DeleteFunc(slices.Clone(s.targets), isIPv6), byType(s.targets)["AAAA"]
	if len(main) == 0 && !o.keepsIPv6Name(existing, s) {
		main, ipv6 = ipv6, nil
	}
	out := o.assignFamily(o.mainName(), main, existing, s.overrides)
	maps.Copy(out, o.assignFamily(o.ipv6Name(), ipv6, existing, s.overrides))
	return out
}

// keepsIPv6Name reports whether giving the main name to IPv6 addresses would change which override applies.
func (o owner) keepsIPv6Name(existing []object, s service) bool {
	staysInService := s.overrides.servesIPv6(existing) &&
		slices.ContainsFunc(s.targets, func(target string) bool { return s.overrides[o.targetName(target)] == noOverride })
	return s.overrides[o.ipv6Name()] != noOverride || s.overrides[o.mainName()] != noOverride && staysInService
}

// assignFamily names the targets of one address family. While the name for a single target has an override,
// it keeps one target, and the others are left out unless their own overrides are stricter.
func (o owner) assignFamily(single string, targets []string, existing []object, all overrides) map[string]string {
	out := map[string]string{}
	for _, target := range targets {
		name := o.targetName(target)
		isStricter, isOneOfSeveral := all[name] > all[single], all[single] == noOverride && len(targets) > 1
		switch {
		case isStricter || isOneOfSeveral:
			out[name] = target
		case out[single] == "" || target == text(find(existing, "name", single), "target"):
			out[single] = target
		}
	}
	return out
}

// assignTargets returns the sorted endpoints for the targets of s.
// A disabled endpoint stays even if its target is gone, so that it can be enabled.
// A partly drained endpoint is removed with its target, because it would still receive some clients.
func (o owner) assignTargets(existing []object, s service) (out []object) {
	for name, target := range o.assignNames(existing, s) {
		out = append(out, o.endpoint(name, target, existing, s))
	}
	for _, e := range existing {
		name := text(e, "name")
		if s.overrides[name] == disabled && find(out, "name", name) == nil && find(out, "target", text(e, "target")) == nil {
			out = append(out, maps.Clone(e))
		}
	}
	slices.SortFunc(out, func(a, b object) int {
		x, y := text(a, "target"), text(b, "target")
		return cmp.Or(cmp.Compare(recordType(x), recordType(y)), cmp.Compare(x, y))
	})
	return out
}

// endpoint returns an endpoint with the settings of the most similar existing one.
func (o owner) endpoint(name, target string, existing []object, s service) object {
	e := maps.Clone(find(existing, "name", name))
	if text(e, "target") == target {
		return e
	}
	if e == nil {
		e = object{"location": o.location}
		if len(existing) > 0 {
			maps.Copy(e, existing[max(0, slices.IndexFunc(existing, hasValue("target", target)))])
			delete(e, "endpointStatus")
		}
	}
	e["name"], e["target"] = name, target
	// A new name has no health status. If the target is online, keep it in DNS while it waits for a check.
	// Like a new address, a renamed endpoint has no hold-down and does not wait for a manual failback.
	setServesUnchecked(e, slices.Contains(s.online, target))
	return e
}

func servesUnchecked(endpoint object) bool {
	check, _ := endpoint["monitorConfig"].(object)
	return check["initial"] == "serve"
}

func setServesUnchecked(endpoint object, serves bool) {
	if check, ok := endpoint["monitorConfig"].(object); ok {
		check = maps.Clone(check)
		delete(check, "initial")
		if serves {
			check["initial"] = "serve"
		}
		endpoint["monitorConfig"] = check
	}
}

func hasValue(key, value string) func(object) bool {
	return func(e object) bool { return text(e, key) == value }
}

// find returns the first endpoint in which a key has the value, or nil.
func find(endpoints []object, key, value string) object {
	if i := slices.IndexFunc(endpoints, hasValue(key, value)); i >= 0 {
		return endpoints[i]
	}
	return nil
}
