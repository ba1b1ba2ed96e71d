package configs

import (
	"cmp"
	"slices"
	"time"

	"meridian/routing"
)

// A key of a profile gets its value from the profile, or else from profileDefaults, or else from the edition.

func (c *compiler) checkProfileDefaults() {
	d, p := &c.doc.ProfileDefaults, top("profileDefaults")
	c.checkClientCacheTime(d.ClientCacheTime, p)
	c.checkMonitorConfig(new(d.MonitorConfig.monitor()), false, false, p.key("monitorConfig"))
}

// isProxied reports whether all of a profile's endpoints are locations that list none of the user's own servers.
// It depends on no other profile or API, so that one team's change cannot affect the defaults of another.
func (c *compiler) isProxied(p *routing.Profile) bool {
	isServer := func(g GatewayDocument) bool { return !g.LoadBalancer }
	return !slices.ContainsFunc(p.Endpoints, func(e routing.Endpoint) bool {
		at, known := c.places[e.Target.Location] // the document's locations are the first places
		isLocation := known && e.Target.Kind == routing.TargetLocation && at < len(c.doc.Locations)
		return !isLocation || slices.ContainsFunc(c.doc.Locations[at].Gateways, isServer)
	})
}

// inherit sets the TTL, the steering mode and the clientCacheTime of a profile.
func (c *compiler) inherit(out *routing.Profile, d *ProfileDocument) {
	shared, edition := &c.doc.ProfileDefaults, c.defaults.profile(c.isProxied(out))
	modes := map[string]routing.SteeringMode{"off": routing.SteeringOff, "apply": routing.SteeringApply}
	out.TTL = uint32(*cmp.Or(d.TTL, shared.TTL, edition.TTL))
	out.Steering = modes[cmp.Or(d.Steering, shared.Steering, edition.Steering)]
	c.setClientCacheTime(out.Name, time.Duration(cmp.Or(d.ClientCacheTime, shared.ClientCacheTime, edition.ClientCacheTime)))
}

// inheritTiming returns a check with all of its timing keys set.
func (c *compiler) inheritTiming(m *MonitorDocument, kind checkKind) *MonitorDocument {
	return c.defaults.complete(m.withTiming(c.doc.ProfileDefaults.MonitorConfig), kind)
}

// complete fills in the timing keys that a check does not set.
func (d *defaults) complete(m MonitorDocument, kind checkKind) *MonitorDocument {
	t := d.checks[kind]
	if kind == targetCheck && m.IntervalInSeconds > 0 { // as in Azure
		t.TimeoutInSeconds = max(1, min(t.TimeoutInSeconds, m.IntervalInSeconds-1))
	}
	t.Rise, t.Failback, t.Initial, t.HoldDown = 1, "auto", "serve", new(Duration(10*time.Minute))
	t.FastInterval = cmp.Or(t.FastInterval, off)
	return new(m.withTiming(t))
}

// withTiming takes the keys that m does not set from t. Inherited times are limited to m's interval.
func (m MonitorDocument) withTiming(t ProbeTimingDocument) MonitorDocument {
	if n := m.IntervalInSeconds; n > 0 {
		t.TimeoutInSeconds = min(t.TimeoutInSeconds, n)
		t.FastInterval = min(t.FastInterval, DurationOrOff(time.Duration(n)*time.Second))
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
