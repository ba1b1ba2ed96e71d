package snapshot

import (
	"net/netip"
	"slices"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/routing"
)

// Meridian chooses the addresses in the answer for a flattened name, so each of them is
// probed separately and left out while it is down. A name that is answered with a CNAME
// has only one health status, because the client's resolver looks up its addresses.

// flattenedName returns the host name of a target if some answers contain its addresses.
func (x *index) flattenedName(m *configs.Monitor) (name dnswire.Name, ok bool) {
	if m.Indirect {
		return "", false
	}
	if m.Gateway == "" && m.Refines == "" {
		name, ok = x.Flattened[m.Position]
		return name, ok
	}
	name = dnswire.Name(m.Host + ".")
	return name, x.flatHosts[name]
}

// AliasTargets returns the probed host names that are only returned as CNAMEs, with their targets.
func (g *Generation) AliasTargets() map[dnswire.Name][]healthprobe.TargetID {
	out := map[dnswire.Name][]healthprobe.TargetID{}
	for i := range g.Service.Monitors {
		m := &g.Service.Monitors[i]
		if _, flattened := g.Index.flattenedName(m); flattened || m.Indirect || m.Addr.IsValid() {
			continue
		}
		if name, err := dnswire.ParseHostName(m.Host); err == nil {
			out[name] = append(out[name], m.ID)
		}
	}
	return out
}

// Subjects returns the targets that the quorum decides on, with the current addresses of
// flattened names and the location of an outage drill, if any. The result must not be modified.
func (g *Generation) Subjects(addresses map[dnswire.Name]resolver.Answer, drilled routing.LocationName) []healthprobe.Subject {
	x := &g.Index
	if len(x.Flattened)+len(x.flatHosts) == 0 && drilled == "" {
		return x.subjects
	}
	subjects := slices.Clone(x.subjects)
	for i := range subjects {
		m := x.Monitor[subjects[i].Target]
		if drilled != "" && g.isIn(m, drilled) {
			subjects[i].Drilled = drilled
		}
		if name, ok := x.flattenedName(m); ok {
			subjects[i].Addresses = addresses[name].Addrs
		}
	}
	return subjects
}

// usableAddresses returns the addresses of a flattened name that may be in answers, given
// the target that probes it. Forcing the health status of a target applies to all of them.
func (f *Folding) usableAddresses(name dnswire.Name, target healthprobe.TargetID) []netip.Addr {
	if _, forced := f.overrides.health[target]; forced {
		return f.Addresses[name].Addrs
	}
	return f.Statuses[target].UsableAddresses(f.Addresses[name].Addrs)
}

// healthDetail qualifies the result of Health. A forced status has no details.
func (f *Folding) healthDetail(target healthprobe.TargetID) (out routing.HealthDetail) {
	d, known := f.Statuses[target]
	if _, forced := f.overrides.health[target]; forced || !known {
		return out
	}
	if d.Health == routing.Down {
		out.Resort = d.Resort
	}
	if m := f.Index.Monitor[target]; m != nil && len(d.DownAddresses) > 0 {
		name, _ := f.Index.flattenedName(m)
		out.FamilyDown = d.FamiliesDown(f.Addresses[name].Addrs)
	}
	return out
}
