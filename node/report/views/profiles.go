package views

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// liveView adds methods to snapshot.Live that convert it to the admin API's types.
type liveView struct{ *snapshot.Live }

// Profiles lists all profiles in plan order.
func (vw *Views) Profiles(context.Context) ([]api.Profile, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return nil, err
	}
	out := make([]api.Profile, 0, len(l.Snapshot.Plan().Profiles))
	for i := range l.Snapshot.Plan().Profiles {
		out = append(out, vw.profile(l, routing.ProfileID(i)))
	}
	return out, nil
}

// Profile returns one profile.
func (vw *Views) Profile(_ context.Context, name string) (api.Profile, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.Profile{}, err
	}
	id, ok := l.Service.FindProfile(name)
	if !ok {
		return api.Profile{}, api.Errorf(api.NotFound, "profile %q is not in plan %d; run \"meridian profile list\" to see the profiles", name, l.Serial)
	}
	out := vw.profile(l, id)
	out.DirectNames = map[string]string{}
	for _, location := range l.GatewayLocations(id) {
		if host := l.Service.DirectHost(id, location); host != "" {
			out.DirectNames[string(location)] = host
		}
	}
	return out, nil
}

func (vw *Views) profile(l *snapshot.Live, id routing.ProfileID) api.Profile {
	out := liveView{l}.profile(id)
	out.Settings = vw.o.Overrides.Settings(l, intent.ProfileObject(out.Name), intent.ProfileStatus)
	if steering := intent.ProfileSteeringObject(out.Name); l.SteeringStop(steering) != nil {
		out.Settings = append(out.Settings, vw.o.Overrides.Settings(l, steering, intent.SteeringStopped)...)
	}
	if m := l.MaintenanceOf(id); m != nil {
		out.Settings = append(out.Settings, vw.o.Overrides.Settings(l, m.By.Object, intent.Maintenance)...)
	}
	if t := l.ActivationTarget(id); l.Outcome.Effective[t].By != nil {
		out.Settings = append(out.Settings, vw.o.Overrides.Settings(l, t.Object, t.Property)...)
	}
	for i := range out.Endpoints {
		e := &out.Endpoints[i]
		e.Settings = vw.o.Overrides.Settings(l, intent.EndpointObject(out.Name, e.Name), intent.EndpointStatus, intent.Shed)
	}
	return out
}

func (l liveView) profile(id routing.ProfileID) api.Profile {
	p := &l.Snapshot.Plan().Profiles[id]
	out := api.Profile{
		Name: string(p.Name), FQDN: l.Service.HostOf(p.Name) + ".",
		Status: enabled(l.Snapshot.ProfileSwitch(id)), Method: p.Method.String(), TTL: p.TTL,
		MonitorStatus: l.Snapshot.ProfileStatus(id).ProfileString(),
		Serving:       journal.ServingOf(l.Snapshot.ProfileTier(id)),
		Generated:     l.Service.Derived[p.Name],
		Failing:       l.isFailing(id), FailingIn: l.failingIn(id),
	}
	var faults []string
	for i := range p.Endpoints {
		e := l.endpoint(id, i)
		if e.Tier != routing.TierAvailable.String() {
			faults = append(faults, e.Name+": "+e.Why)
		}
		out.Endpoints = append(out.Endpoints, e)
	}
	out.Monitor = l.monitorOf(id)
	available := fmt.Sprintf("%d of %d endpoints are available", len(p.Endpoints)-len(faults), len(p.Endpoints))
	if l.MaintenanceOf(id) != nil {
		available = "in maintenance; " + available
	}
	out.Why = strings.Join(append([]string{available}, faults...), "; ")
	l.showActiveLocation(id, &out)
	return out
}

func enabled(s routing.Switch) string {
	if s == routing.Off {
		return "Disabled"
	}
	return "Enabled"
}

func (l liveView) endpoint(profile routing.ProfileID, i int) api.Endpoint {
	e := &l.Snapshot.Plan().Profiles[profile].Endpoints[i]
	id, _ := l.Structure.EndpointID(l.Snapshot.Plan().Profiles[profile].Name, e.Name)
	tier := l.Snapshot.EndpointTier(id)
	out := api.Endpoint{
		Name: string(e.Name), Place: string(e.Location), Status: enabled(l.EndpointSwitch(id)),
		MonitorStatus: l.Snapshot.EndpointStatus(id).String(), Tier: tier.String(),
		Home:      string(e.Home()),
		Candidate: tier != routing.TierOff && tier == l.Snapshot.ProfileTier(profile),
		Weight:    e.Weight, Priority: e.Priority, MinChild: e.MinChild, AlwaysServe: e.Serve != routing.ServeProbed,
	}
	switch t := &e.Target; t.Kind {
	case routing.TargetName:
		out.Target = t.Name
	case routing.TargetAddress:
		out.Target = t.Addr.String()
	case routing.TargetProfile:
		out.Profile = string(t.Profile)
	case routing.TargetLocation, routing.TargetGateway:
		out.Location = string(t.Location)
	}
	if e.Bound {
		out.Location = string(e.Location)
	}
	for _, code := range e.Geo {
		out.GeoMapping = append(out.GeoMapping, string(code))
	}
	for _, r := range e.Subnets {
		out.Subnets = append(out.Subnets, r.First.String()+"-"+r.Last.String())
	}
	for _, a := range l.Snapshot.EndpointState(id).Addrs {
		out.Addresses = append(out.Addresses, a.String())
	}
	for _, t := range l.TargetsOf(profile, i) {
		out.HealthTargets = append(out.HealthTargets, string(t))
	}
	out.Why = l.whyEndpoint(&out, id, e) + l.outageDrillNote(l.TargetsOf(profile, i)...)
	own := l.AssessFor(profile, e.Home())
	if own.MovedOut() && l.EndpointSwitch(id) == routing.On && !l.Assess(e.Home()).OutOfService() {
		out.Why = l.describeMove(own.Moved)
	} else if own.Moved != nil {
		out.Why += "; " + l.describeMove(own.Moved)
	}
	return out
}

// whyEndpoint explains in a sentence why an endpoint has its status.
func (l liveView) whyEndpoint(e *api.Endpoint, id routing.EndpointID, plan *routing.Endpoint) string {
	switch l.Snapshot.EndpointStatus(id) {
	case routing.Disabled:
		if l.EndpointSwitch(id) == routing.Off {
			return "disabled by an operator"
		}
		return "its location is disabled"
	case routing.Inactive:
		return "the profile is disabled"
	case routing.Stopped:
		if plan.Target.Kind == routing.TargetProfile {
			return "the nested profile has no endpoint to return"
		}
		return "no address is known for it"
	case routing.Unmonitored:
		return "always served, without health checks"
	}
	switch {
	case plan.Target.Kind == routing.TargetProfile:
		return "follows the nested profile " + string(plan.Target.Profile)
	case len(e.HealthTargets) == 0:
		return "not probed"
	}
	up := 0
	for _, t := range e.HealthTargets {
		if l.Health(healthprobe.TargetID(t)) == routing.Up {
			up++
		}
	}
	return fmt.Sprintf("%d of %d targets are up%s", up, len(e.HealthTargets), l.minHealthyNote(e.Location))
}

// monitorOf returns the monitor settings of the first endpoint that is probed.
func (l liveView) monitorOf(id routing.ProfileID) *api.MonitorConfig {
	for i := range l.Snapshot.Plan().Profiles[id].Endpoints {
		if targets := l.TargetsOf(id, i); len(targets) > 0 {
			return new(monitorConfig(&l.Index.Monitor[targets[0]].Target))
		}
	}
	return nil
}

func monitorConfig(t *healthprobe.Target) api.MonitorConfig {
	c := &t.Check
	m := api.MonitorConfig{
		Protocol: c.Protocol.String(), Port: int(c.Port), Path: c.Path, Interval: c.Interval.Seconds(), Timeout: c.Timeout.Seconds(),
		FastInterval: c.FastInterval.Seconds(), Tolerated: c.Tolerated, Rise: cmp.Or(c.Rise, 1), Failback: "auto",
		GRPCService: c.Service, BodyContains: c.Body.Contains, BodyRegex: c.Body.Regex,
	}
	for i := range t.Additional {
		m.AdditionalChecks = append(m.AdditionalChecks, t.Additional[i].Check.Summary())
	}
	if c.Failback == healthprobe.FailbackManual {
		m.Failback = "manual"
	}
	for _, r := range c.Ranges {
		m.Expected = append(m.Expected, fmt.Sprintf("%d-%d", r.Min, r.Max))
	}
	if len(c.Ranges) == 0 && c.Protocol.IsHTTP() {
		m.Expected = []string{"200-200"}
	}
	return m
}
