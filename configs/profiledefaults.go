package configs

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"meridian/configs/yamldoc"
	"meridian/routing"
)

// A key of a profile gets its value from the profile, or else from profileDefaults, or else from defaults.go.

func (c *profileCompiler) checkProfileDefaults() {
	d, p := &c.doc.ProfileDefaults, yamldoc.Top("profileDefaults")
	c.checkClientCacheTime(d.ClientCacheTime, p)
	c.checks.checkMonitorConfig(new(d.MonitorConfig.monitor()), false, false, p.Key("monitorConfig"))
}

// isProxied reports whether all of a profile's endpoints are locations that list none of the user's own servers.
// It depends on no other profile or API, so that one team's change cannot affect the defaults of another.
func (c *locationCompiler) isProxied(p *routing.Profile) bool {
	return !slices.ContainsFunc(p.Endpoints, func(e routing.Endpoint) bool {
		at, known := c.places[e.Target.Location] // the document's locations are the first places
		isLocation := known && e.Target.Kind == routing.TargetLocation && at < len(c.doc.Locations)
		return !isLocation || c.doc.Locations[at].listsOwnServers()
	})
}

// inherit sets the TTL, the steering mode and the clientCacheTime of a profile.
func (c *profileCompiler) inherit(out *routing.Profile, d *ProfileDocument) {
	shared, builtIn := &c.doc.ProfileDefaults, builtInProfile(c.locations.isProxied(out))
	modes := map[string]routing.SteeringMode{"off": routing.SteeringOff, "apply": routing.SteeringApply}
	out.TTL = uint32(*cmp.Or(d.TTL, shared.TTL, builtIn.TTL))
	out.Steering = modes[cmp.Or(d.Steering, shared.Steering, builtIn.Steering)]
	if given := cmp.Or(d.ClientCacheTime, shared.ClientCacheTime, builtIn.ClientCacheTime); given != 0 {
		c.out.ClientCacheTimes[out.Name] = time.Duration(given)
	}
}

// inheritTiming returns a check with all of its timing keys set.
func (c *checkCompiler) inheritTiming(m *MonitorDocument, kind checkKind) *MonitorDocument {
	return completeTiming(m.withTiming(c.doc.ProfileDefaults.MonitorConfig), kind, builtInTiming(kind))
}

// completeTiming fills in the timing keys that a check does not set, from t if that has them.
func completeTiming(m MonitorDocument, kind checkKind, t ProbeTimingDocument) *MonitorDocument {
	if kind == targetCheck && m.IntervalInSeconds > 0 { // as in Azure
		t.TimeoutInSeconds = max(1, min(t.TimeoutInSeconds, m.IntervalInSeconds-1))
	}
	t.Rise, t.Failback, t.HoldDown = 1, "auto", new(yamldoc.Duration(10*time.Minute))
	t.FastInterval = cmp.Or(t.FastInterval, yamldoc.Off)
	return new(m.withTiming(t))
}

// withTiming takes the keys that m does not set from t. Inherited times are limited to m's interval.
func (m MonitorDocument) withTiming(t ProbeTimingDocument) MonitorDocument {
	if n := m.IntervalInSeconds; n > 0 {
		t.TimeoutInSeconds = min(t.TimeoutInSeconds, n)
		t.FastInterval = min(t.FastInterval, yamldoc.DurationOrOff(time.Duration(n)*time.Second))
	}
	m.IntervalInSeconds = cmp.Or(m.IntervalInSeconds, t.IntervalInSeconds)
	m.TimeoutInSeconds = cmp.Or(m.TimeoutInSeconds, t.TimeoutInSeconds)
	m.ToleratedNumberOfFailures = cmp.Or(m.ToleratedNumberOfFailures, t.ToleratedNumberOfFailures)
	m.FastInterval = cmp.Or(m.FastInterval, t.FastInterval)
	m.Rise, m.Failback = cmp.Or(m.Rise, t.Rise), cmp.Or(m.Failback, t.Failback)
	m.Initial, m.HoldDown = cmp.Or(m.Initial, t.Initial), cmp.Or(m.HoldDown, t.HoldDown)
	return m
}

// timing returns the keys that say when to probe and how to count the results.
func (m MonitorDocument) timing() ProbeTimingDocument {
	return ProbeTimingDocument{
		IntervalInSeconds: m.IntervalInSeconds, TimeoutInSeconds: m.TimeoutInSeconds, FastInterval: m.FastInterval,
		ToleratedNumberOfFailures: m.ToleratedNumberOfFailures, Rise: m.Rise,
		Failback: m.Failback, Initial: m.Initial, HoldDown: m.HoldDown,
	}
}

func (t ProbeTimingDocument) monitor() MonitorDocument { return MonitorDocument{}.withTiming(t) }

const maxClientCacheTime = 10 * time.Minute

// checkClientCacheTime checks the key of that name in the section at p.
func (c *profileCompiler) checkClientCacheTime(d yamldoc.Duration, p *yamldoc.Path) {
	c.r.DurationOr(d, 0, time.Second, maxClientCacheTime, p.Key("clientCacheTime"))
}

// FollowTime returns the time within which most clients follow a change of a profile's answer. Timers
// that wait for clients count in this unit, so that a short TTL does not make them unstable.
func (s *Service) FollowTime(id routing.ProfileID) time.Duration {
	p := &s.Plan.Profiles[id]
	return max(time.Duration(p.TTL)*time.Second, s.ClientCacheTimes[p.Name])
}

// Inherited returns the keys that a profile with targets gets from profileDefaults and the built-in defaults.
func (b *Bundle) Inherited() map[string]any {
	d, builtIn := b.doc.ProfileDefaults, builtInProfile(false)
	d.TTL, d.Steering = cmp.Or(d.TTL, builtIn.TTL), cmp.Or(d.Steering, builtIn.Steering)
	d.ClientCacheTime = cmp.Or(d.ClientCacheTime, yamldoc.Duration(time.Duration(max(1, *d.TTL))*time.Second))
	d.MonitorConfig = d.MonitorConfig.monitor().withTiming(builtInTiming(targetCheck)).timing()
	return keysOf(d)
}

// keysOf returns the keys that a part of a document sets.
func keysOf(document any) (out map[string]any) {
	data, _ := encodeJSON(document) // documents contain only plain values
	_ = json.Unmarshal(data, &out)
	return out
}
