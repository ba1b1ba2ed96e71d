package views

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Locations lists the locations that the plan declares.
func (vw *Views) Locations(context.Context) ([]api.Location, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return nil, err
	}
	var out []api.Location
	for i := range l.Service.Places {
		if l.Service.Places[i].Declared {
			out = append(out, vw.location(l, routing.LocationID(i)))
		}
	}
	return out, nil
}

// LocationID returns the ID of the location with the given ID or name. An unknown name
// with non-ASCII characters is returned unchanged, because no ID can be derived from
// it.
func (vw *Views) LocationID(text string) string {
	id := routing.ParseLocationName(text)
	if l := vw.o.Snapshots.Load(); l != nil {
		found, named := l.Service.Names.Find(text)
		if !named && strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
			return text
		}
		id = found
	}
	return string(id)
}

// Location returns one location, including the request counts of all its nodes.
func (vw *Views) Location(ctx context.Context, id string) (api.Location, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.Location{}, err
	}
	name := routing.LocationName(id)
	if !l.Declares(name) {
		return api.Location{}, api.Errorf(api.NotFound, "location %q is not in plan %d; run \"meridian location list\" to see the locations", id, l.Serial)
	}
	at, _ := l.Structure.LocationID(name)
	out := vw.location(l, at)
	out.Arrivals = vw.o.Gateways.ArrivalsOf(ctx, l, name)
	return out, nil
}

func (vw *Views) location(l *snapshot.Live, id routing.LocationID) api.Location {
	place, plan, st := &l.Service.Places[id], &l.Snapshot.Plan().Locations[id], l.Snapshot.LocationState(id)
	out := api.Location{
		ID: string(plan.Name), Name: plan.Display, Primary: l.Service.Primary == plan.Name,
		DisableGateway: st.Switch == routing.Off, MinHealthy: max(1, plan.MinHealthyGateways),
		Settings: vw.o.Overrides.Settings(l, intent.LocationObject(string(plan.Name)), intent.DisableGateway, intent.Shed),
		Profiles: vw.profileSettings(l, plan.Name), Failing: liveView{l}.failingAt(plan.Name),
	}
	if at := place.Coordinates; at != nil {
		out.Latitude, out.Longitude = &at.Latitude, &at.Longitude
	}
	vw.addNodes(l, &out, st.Gateways)
	for _, r := range l.Service.Regions {
		if r.Name == plan.Name {
			out.Capacity, out.Zones, out.NetworkType = r.Capacity, r.Zones, "External"
			if r.Internal {
				out.NetworkType = "Internal"
			}
		}
	}
	stem := l.Service.Name + "-" + string(plan.Name) + "-01"
	zone := "." + string(l.Service.Zones[0].Origin)
	if l.Service.Derived[routing.ProfileName(stem+".regional")] {
		out.Regional, out.Direct = stem+".regional"+zone, stem+".direct"+zone
	}
	out.Status, out.Why = liveView{l}.locationStatus(&out, st.Switch)
	out.Why += liveView{l}.outageDrillNote(l.TargetsOfGateways(routing.LocationName(out.ID))...)
	return out
}

// addNodes adds a location's nodes and gateways.
func (vw *Views) addNodes(l *snapshot.Live, out *api.Location, gateways []routing.Gateway) {
	states, gossip := map[string]string{}, vw.o.Peers.Gossip()
	for _, r := range vw.o.Peers.Registered() {
		states[r.Name] = string(r.State)
		if string(r.Place) != out.ID {
			continue
		}
		out.Nodes = append(out.Nodes, r.Name)
		if r.State == intent.Active && gossip[r.ID].State == cluster.Alive {
			out.LiveNodes++
		}
	}
	for i, gw := range l.Index.Gateways[routing.LocationName(out.ID)] {
		out.Gateways = append(out.Gateways, api.Gateway{
			Warmup: int(gateways[i].Warmup),
			Node:   gw.Name, Address: gw.Address(), Behind: gw.Behind, Verdict: l.Health(gw.Target).String(), HealthTarget: string(gw.Target),
			State: states[gw.Name], Nodes: slices.DeleteFunc(slices.Clone(gw.Nodes), l.OutOfService),
		})
	}
}

// minHealthyNote mentions minHealthyGateways if it is above 1. It explains why a
// location can be Degraded although all of its gateways are up.
func (l liveView) minHealthyNote(location string) string {
	for i := range l.Service.Plan.Locations {
		if at := &l.Service.Plan.Locations[i]; string(at.Name) == location && at.MinHealthyGateways > 1 {
			return fmt.Sprintf(", minHealthyGateways is %d", at.MinHealthyGateways)
		}
	}
	return ""
}

// locationStatus returns a location's status and the reason for it.
func (l liveView) locationStatus(out *api.Location, s routing.Switch) (status, why string) {
	up, all, behind, warming := 0, 0, 0, ""
	for _, g := range out.Gateways {
		if g.Behind {
			behind++
			continue
		}
		if l.Leaving(g.Node) {
			continue
		}
		all++
		if g.Verdict == routing.Up.String() {
			up++
		}
		if g.Warmup > 0 {
			warming += fmt.Sprintf(", %s is warming up (%d/%d)", g.Address, g.Warmup, routing.WarmupSteps)
		}
	}
	why = fmt.Sprintf("%d of %d gateway addresses are up%s%s", up, all, l.minHealthyNote(out.ID), warming)
	if slices.Contains(l.Service.TargetsOnly, routing.LocationName(out.ID)) {
		why = "it has no gateways, so its health is that of the healthiest endpoint that is checked"
	}
	if left := len(out.Gateways) - all - behind; left > 0 {
		why += fmt.Sprintf("; %s stopping, stopped or not ready", api.Counted(left, "other is", "others are"))
	}
	who := "the plan"
	if len(out.Settings) > 0 && out.Settings[0].Intent != nil {
		who = api.DescribeCaller(out.Settings[0].Intent.By)
		if r := out.Settings[0].Intent.Reason; r != "" {
			who += " (" + r + ")"
		}
	}
	switch s {
	case routing.Off:
		return routing.Disabled.String(), "disabled by " + who + "; " + why
	case routing.Drill:
		return routing.Disabled.String(), "disabled by a drill that was started by " + who + "; " + why
	}
	return l.Assess(routing.LocationName(out.ID)).Status().String(), why
}
