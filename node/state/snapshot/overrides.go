package snapshot

import (
	"strconv"
	"strings"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/routing"
)

// Values of the settings that enable or disable an object.
const (
	True, False           = "true", "false"
	textEnabled, Disabled = "Enabled", "Disabled"
)

// FoldInput builds the input of intent.Fold from the overrides and the plan's settings
// for the objects that they apply to.
func (g *Generation) FoldInput(values []intent.Held) intent.Input {
	in := intent.Input{Values: values, Plan: map[intent.Target]string{}, Alternatives: map[intent.Object][]intent.Object{}, MinEnabled: g.Service.MinEnabledLocations}
	for i := range g.Service.Places {
		if p := &g.Service.Places[i]; p.Declared {
			o := intent.LocationObject(string(p.Name))
			in.Locations = append(in.Locations, o)
			in.Plan[intent.Target{Object: o, Property: intent.DisableGateway}] = BoolText(g.Service.Switches.Locations[i] == routing.Off)
		}
	}
	for i := range values {
		g.AddTarget(in, values[i].Target())
	}
	return in
}

// AddTarget adds the plan's value and limits for a setting to the result of FoldInput.
func (g *Generation) AddTarget(in intent.Input, t intent.Target) {
	if text, known := g.PlanText(t); known {
		in.Plan[t] = text
	}
	if others, restricted := g.alternatives(t.Object); restricted {
		in.Alternatives[t.Object] = others
	}
}

// PlanText returns the plan's value for a setting. known is false if the object is not
// in the plan.
func (g *Generation) PlanText(t intent.Target) (text string, known bool) {
	rest := t.Object.Name()
	switch t.Object.Kind() {
	case "location":
		return g.planLocation(routing.LocationName(rest), t.Property)
	case "profile":
		id, ok := g.Structure.ProfileID(routing.ProfileName(rest))
		return statusText(ok && g.Service.Switches.Profiles[id] == routing.Off), ok
	case "profileLocation":
		_, _, ok := g.ProfileLocationOf(t.Object)
		if t.Property.Sheds() {
			return "0", ok
		}
		return False, ok
	case "profileSteering", "profileMaintenance":
		_, ok := g.Structure.ProfileID(routing.ProfileName(rest))
		return False, ok
	case "profileActivation":
		_, ok := g.Structure.ProfileID(routing.ProfileName(rest))
		return "", ok
	case "endpoint":
		id, ok := g.EndpointOf(rest)
		if t.Property == intent.Shed {
			return "0", ok
		}
		return statusText(ok && g.Service.Switches.Endpoints[id] == routing.Off), ok
	case "backend":
		return g.planBackend(rest, t.Property)
	case "target":
		return "", g.Index.Monitor[healthprobe.TargetID(rest)] != nil
	case "node":
		return False, true
	}
	return False, t.Object == intent.ServiceObject
}

// planBackend is PlanText for a backend, whose name is in lower case.
func (g *Generation) planBackend(name string, p intent.Property) (text string, known bool) {
	known = g.Index.isBackend[strings.ToLower(name)]
	if p == intent.Breaker {
		return "", known
	}
	return textEnabled, known
}

// planLocation is PlanText for a location. A location that the plan does not declare
// has only the shed setting.
func (g *Generation) planLocation(name routing.LocationName, p intent.Property) (text string, known bool) {
	id, ok := g.Structure.LocationID(name)
	if p == intent.Shed {
		return "0", ok
	}
	declared := ok && g.Service.Places[id].Declared
	switch p {
	case intent.Removing:
		return False, declared
	case intent.Units:
		return "", declared
	}
	return BoolText(ok && g.Service.Switches.Locations[id] == routing.Off), declared
}

// EndpointOf finds an endpoint by "profile/endpoint".
func (g *Generation) EndpointOf(path string) (routing.EndpointID, bool) {
	profile, endpoint, _ := strings.Cut(path, "/")
	return g.Structure.EndpointID(routing.ProfileName(profile), routing.EndpointName(endpoint))
}

func BoolText(b bool) string {
	if b {
		return True
	}
	return False
}

func statusText(off bool) string {
	if off {
		return Disabled
	}
	return textEnabled
}

// switchOf returns the state of an object. An operator's override takes precedence over
// a drill. An outage drill leaves the object enabled, so that only health checks
// withdraw the location.
func switchOf(e *intent.Effective, off string) routing.Switch {
	switch {
	case e.Text == off:
		return routing.Off
	case e.Drill != nil && drillModeOf(e.Drill) != drill.Outage:
		return routing.Drill
	default:
		return routing.On
	}
}

// shedOf returns the share of clients that are sent elsewhere, which is the greater of
// the operator's and the drill's.
func shedOf(e *intent.Effective) uint16 {
	share := parseShed(e.Text)
	if e.Drill != nil {
		share = max(share, parseShed(e.Drill.Text))
	}
	return share
}

func parseShed(text string) uint16 {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(min(n, routing.Slots))
}

// Frozen reports whether automatic failover is paused.
func Frozen(o *intent.Outcome) bool {
	return o.Effective[intent.Target{Object: intent.ServiceObject, Property: intent.Frozen}].Text == True
}

// Drills returns the overrides of the running drills, by drill ID.
func Drills(o *intent.Outcome) map[string]*intent.Held {
	out := map[string]*intent.Held{}
	for _, e := range o.Effective {
		if e.Drill == nil {
			continue
		}
		if s, err := drill.DecodeSpec(e.Drill.Detail); err == nil {
			out[s.ID] = e.Drill
		}
	}
	return out
}

// Number returns the value of a gauge for a boolean.
func Number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
