package replay

import (
	"encoding/json"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"meridian/routing"
)

// stateGroup gives several objects the same state. One gateway can change hundreds of endpoints.
type stateGroup struct {
	Of []string `json:"of"` // profile/NAME, endpoint/PROFILE/NAME or location/NAME
	objectState
}

// objectState is the part of a routing.State for a profile, an endpoint or a location. Shares of
// clients are out of 4096.
type objectState struct {
	Switch  string `json:"switch,omitempty"`
	InDrill bool   `json:"inDrill,omitempty"`
	Health  string `json:"health,omitempty"`
	healthDetail
	Drained  uint16       `json:"drained,omitempty"`
	Steered  uint16       `json:"steered,omitempty"`
	Spared   uint16       `json:"spared,omitempty"`
	Sticky   bool         `json:"sticky,omitempty"`
	FailOpen bool         `json:"failOpen,omitempty"`
	Role     string       `json:"role,omitempty"`
	Addrs    []netip.Addr `json:"addresses,omitempty"`
	Location *objectState `json:"location,omitempty"`

	Gateways  []gatewayState          `json:"gateways,omitempty"`
	Units     uint32                  `json:"units,omitempty"`
	HostAddrs map[string][]netip.Addr `json:"hosts,omitempty"`
}

type gatewayState struct {
	Node   string     `json:"node"`
	Addr   netip.Addr `json:"address,omitzero"`
	Host   string     `json:"host,omitempty"`
	Behind bool       `json:"behind,omitempty"`
	Nodes  uint16     `json:"nodes,omitempty"`
	Health string     `json:"health,omitempty"`
	Warmup uint8      `json:"warmup,omitempty"`
	healthDetail
}

// healthDetail is a routing.HealthDetail.
type healthDetail struct {
	Resort   string `json:"resort,omitempty"`
	IPv4Down bool   `json:"ipv4Down,omitempty"`
	IPv6Down bool   `json:"ipv6Down,omitempty"`
}

func resortNames() []string {
	return []string{routing.Unresponsive: "", routing.Impaired: "impaired", routing.Held: "held", routing.Broken: "broken"}
}

func encodeDetail(d routing.HealthDetail) healthDetail {
	return healthDetail{resortNames()[d.Resort], d.FamilyDown[routing.IPv4], d.FamilyDown[routing.IPv6]}
}

func (d *stateDecoder) detail(st healthDetail) routing.HealthDetail {
	return routing.HealthDetail{
		Resort: routing.Resort(d.index(resortNames(), st.Resort)), FamilyDown: [2]bool{st.IPv4Down, st.IPv6Down},
	}
}

func roleNames() []string {
	return []string{
		routing.Active: "", routing.Standby: "standby",
		routing.RelayingStandby: "relayingStandby", routing.NoMajority: "noMajority", routing.Excluded: "excluded",
	}
}

func switchNames() []string {
	return []string{routing.On: "", routing.Drill: "drill", routing.Off: "off"}
}

func healthNames() []string {
	return []string{routing.Unchecked: "", routing.Up: "up", routing.Down: "down", routing.Failing: "failing"}
}

// encodeChange returns the groups in a stable order, which helps compression.
func encodeChange(s *routing.Structure, c *routing.Change) []stateGroup {
	plan, groups := s.Plan(), map[string]*stateGroup{}
	add := func(name string, st objectState) *stateGroup {
		key, _ := json.Marshal(st) // its fields cannot fail
		if groups[string(key)] == nil {
			groups[string(key)] = &stateGroup{objectState: st}
		}
		g := groups[string(key)]
		g.Of = append(g.Of, name)
		return g
	}
	for id, sw := range c.Profiles {
		add("profile/"+string(plan.Profiles[id].Name), objectState{Switch: switchNames()[sw]})
	}
	// Most endpoints in a location have the same state, which is encoded only once.
	type encoded struct {
		state routing.EndpointState
		group *stateGroup
	}
	last := map[routing.LocationName]encoded{}
	for id, e := range c.Endpoints {
		p, i := s.Endpoint(id)
		endpoint := &plan.Profiles[p].Endpoints[i]
		name := "endpoint/" + string(plan.Profiles[p].Name) + "/" + string(endpoint.Name)
		if other, known := last[endpoint.Home()]; known && other.state.Equal(&e) {
			other.group.Of = append(other.group.Of, name)
		} else {
			last[endpoint.Home()] = encoded{e, add(name, encodeEndpoint(&e))}
		}
	}
	for id, l := range c.Locations {
		add("location/"+string(plan.Locations[id].Name), encodeLocation(&l))
	}
	var out []stateGroup
	for _, g := range groups {
		slices.Sort(g.Of)
		out = append(out, *g)
	}
	slices.SortFunc(out, func(a, b stateGroup) int { return strings.Compare(a.Of[0], b.Of[0]) })
	return out
}

func encodeEndpoint(e *routing.EndpointState) objectState {
	out := objectState{
		Switch: switchNames()[e.Switch], InDrill: e.InDrill, Health: healthNames()[e.Health], Drained: e.Shed,
		Steered: e.Steered.Slots, Spared: e.Steered.Spared, Sticky: e.Steered.Sticky, FailOpen: e.Steered.FailOpen,
		Addrs:        e.Addrs,
		healthDetail: encodeDetail(e.Detail), Role: roleNames()[e.Role],
	}
	if e.Location != nil {
		out.Location = new(encodeLocation(e.Location))
	}
	return out
}

func encodeLocation(l *routing.LocationState) objectState {
	out := objectState{Switch: switchNames()[l.Switch], InDrill: l.InDrill, Drained: l.Shed, Units: uint32(l.Units), HostAddrs: l.HostAddrs}
	for _, g := range l.Gateways {
		out.Gateways = append(out.Gateways, gatewayState{
			g.Node, g.Addr, g.Host, g.Behind, uint16(g.Nodes), healthNames()[g.Health], g.Warmup, encodeDetail(g.Detail),
		})
	}
	return out
}

var errUnreadable = errors.New("its records are damaged or were written by a newer release")

// decodeState ignores objects that are not in the plan, because another release may generate other profiles.
func decodeState(s *routing.Structure, objects map[string]*objectState) (*routing.State, error) {
	out, d := s.NewState(), &stateDecoder{}
	for object, st := range objects {
		switch kind, name, _ := strings.Cut(object, "/"); kind {
		case "profile":
			if id, known := s.ProfileID(routing.ProfileName(name)); known {
				out.Profiles[id] = routing.Switch(d.index(switchNames(), st.Switch))
			}
		case "endpoint":
			profile, endpoint, _ := strings.Cut(name, "/")
			if id, known := s.EndpointID(routing.ProfileName(profile), routing.EndpointName(endpoint)); known {
				out.Endpoints[id] = d.endpoint(st)
			}
		case "location":
			if id, known := s.LocationID(routing.LocationName(name)); known {
				out.Locations[id] = d.location(st)
			}
		}
	}
	return out, d.err
}

// stateDecoder remembers whether any value was invalid.
type stateDecoder struct{ err error }

func (d *stateDecoder) require(valid bool) {
	if !valid {
		d.err = errUnreadable
	}
}

func (d *stateDecoder) index(names []string, name string) int {
	i := slices.Index(names, name)
	d.require(i >= 0)
	return i
}

func (d *stateDecoder) endpoint(st *objectState) routing.EndpointState {
	d.require(max(st.Drained, st.Steered) <= routing.Slots && !slices.Contains(st.Addrs, netip.Addr{}))
	out := routing.EndpointState{
		Switch: routing.Switch(d.index(switchNames(), st.Switch)), Health: routing.Health(d.index(healthNames(), st.Health)),
		InDrill: st.InDrill, Shed: st.Drained, Addrs: st.Addrs,
		Steered: routing.Steered{Slots: st.Steered, Spared: st.Spared, Sticky: st.Sticky, FailOpen: st.FailOpen},
		Detail:  d.detail(st.healthDetail), Role: routing.Role(d.index(roleNames(), st.Role)),
	}
	if st.Location != nil {
		out.Location = new(d.location(st.Location))
	}
	return out
}

func (d *stateDecoder) location(st *objectState) routing.LocationState {
	d.require(st.Drained <= routing.Slots)
	out := routing.LocationState{
		Switch: routing.Switch(d.index(switchNames(), st.Switch)), InDrill: st.InDrill, Shed: st.Drained, Units: int(st.Units), HostAddrs: st.HostAddrs,
	}
	for _, addrs := range st.HostAddrs {
		d.require(!slices.Contains(addrs, netip.Addr{}))
	}
	for _, g := range st.Gateways {
		d.require(g.Warmup <= routing.WarmupSteps && (g.Addr.IsValid() || g.Host != ""))
		out.Gateways = append(out.Gateways, routing.Gateway{
			Node: g.Node, Addr: g.Addr, Host: g.Host, Behind: g.Behind, Nodes: int(g.Nodes), Warmup: g.Warmup,
			Health: routing.Health(d.index(healthNames(), g.Health)), Detail: d.detail(g.healthDetail),
		})
	}
	return out
}
