package snapshot

import (
	"encoding/json"
	"net/netip"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/routing"
)

// drillModesOf decodes the drill modes in advance, because requests depend on them.
func drillModesOf(o *intent.Outcome) map[routing.LocationName]drill.Mode {
	modes := map[routing.LocationName]drill.Mode{}
	for t, e := range o.Effective {
		if t.Property == intent.DisableGateway && e.Drill != nil {
			modes[routing.LocationName(t.Object.Name())] = drillModeOf(e.Drill)
		}
	}
	return modes
}

// drillModeOf returns the mode of a drill's override, or "" if h is nil.
func drillModeOf(h *intent.Held) drill.Mode {
	var detail struct{ Mode drill.Mode }
	if h == nil || json.Unmarshal(h.Detail, &detail) != nil {
		return ""
	}
	return detail.Mode
}

// DrillStarted reports whether the stored overrides show that a drill has started. That is
// so even if this node was killed before it could record the drill.
func (l *Live) DrillStarted(spec drill.Spec) bool {
	for i := range l.Overrides {
		h := &l.Overrides[i]
		if h.Layer != intent.Drill || h.Object != ObjectOf(spec.Profile, spec.Location) {
			continue
		}
		var detail struct{ ID, Drill string }
		if json.Unmarshal(h.Detail, &detail) == nil && (detail.ID == spec.ID || detail.Drill == spec.ID) {
			return true
		}
	}
	return false
}

// Schedules lists the scheduled drills.
func (l *Live) Schedules() []api.DrillSchedule {
	var out []api.DrillSchedule
	for _, s := range l.Service.Drills {
		x := api.DrillSchedule{Name: s.Spec.Schedule, Location: string(s.Spec.Location), Profile: string(s.Spec.Profile), Mode: string(s.Spec.Mode), Window: s.String()}
		if next, ok := s.Next(time.Now()); ok {
			x.Next = api.Instant(next)
		}
		out = append(out, x)
	}
	return out
}

// Inside reports whether an address is in the networks of an Internal location.
func (l *Live) Inside(name routing.LocationName, a netip.Addr) bool {
	for i := range l.Service.Regions {
		if r := &l.Service.Regions[i]; r.Name == name {
			return slices.ContainsFunc(r.Networks, func(p netip.Prefix) bool { return p.Contains(a) })
		}
	}
	return false
}

// IsDirect reports whether a host is a direct name of any service and location.
func (l *Live) IsDirect(host string) bool {
	_, ok := l.Service.DirectName(host)
	return ok
}

// ProfileOf returns the profile that a host name belongs to, which is the gateway profile for
// an unknown host. Service.ProfileOf also tells these cases apart.
func (l *Live) ProfileOf(host string) (routing.ProfileID, bool) {
	id, match := l.Service.ProfileOf(host)
	return id, match != configs.HostUnmatched
}

// ProbesOwnHost reports whether a host belongs to the profile of a target, or to one that nests it.
func (l *Live) ProbesOwnHost(target healthprobe.TargetID, host string) bool {
	m := l.Index.Monitor[target]
	id, known := l.ProfileOf(host)
	return m != nil && known && slices.ContainsFunc(l.Tree(id), func(part routing.ProfileID) bool {
		return l.Service.Plan.Profiles[part].Name == m.Profile
	})
}
