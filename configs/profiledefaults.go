package configs

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"meridian/configs/yamldoc"
	"meridian/routing"
)

// A key of a profile gets its value from the profile, or else from profileDefaults, or else from the edition.

func (c *profileCompiler) checkProfileDefaults() {
	d, p := &c.doc.ProfileDefaults, yamldoc.Top("profileDefaults")
	c.checkClientCacheTime(d.ClientCacheTime, p)
	c.checks.checkMonitorConfig(new(d.MonitorConfig.monitor()), false, false, p.Key("monitorConfig"))
}

// isProxied reports whether all of a profile's endpoints are locations that list none of the user's own servers.
// It depends on no other profile or API, so that one team's change cannot affect the defaults of another.
func (c *locationCompiler) isProxied(p *routing.Profile) bool {
	isServer := func(g GatewayDocument) bool { return !g.LoadBalancer }
	return !slices.ContainsFunc(p.Endpoints, func(e routing.Endpoint) bool {
		at, known := c.places[e.Target.Location] // the document's locations are the first places
		isLocation := known && e.Target.Kind == routing.TargetLocation && at < len(c.doc.Locations)
		return !isLocation || slices.ContainsFunc(c.doc.Locations[at].Gateways, isServer)
	})
}

// inherit sets the TTL, the steering mode and the clientCacheTime of a profile.
func (c *profileCompiler) inherit(out *routing.Profile, d *ProfileDocument) {
	shared, edition := &c.doc.ProfileDefaults, c.defaults.profile(c.locations.isProxied(out))
	modes := map[string]routing.SteeringMode{"off": routing.SteeringOff, "apply": routing.SteeringApply}
	out.TTL = uint32(*cmp.Or(d.TTL, shared.TTL, edition.TTL))
	out.Steering = modes[cmp.Or(d.Steering, shared.Steering, edition.Steering)]
	if given := cmp.Or(d.ClientCacheTime, shared.ClientCacheTime, edition.ClientCacheTime); given != 0 {
		c.out.ClientCacheTimes[out.Name] = time.Duration(given)
	}
}

// inheritTiming returns a check with all of its timing keys set.
func (c *checkCompiler) inheritTiming(m *MonitorDocument, kind checkKind) *MonitorDocument {
	return c.defaults.complete(m.withTiming(c.doc.ProfileDefaults.MonitorConfig), kind)
}

// complete fills in the timing keys that a check does not set.
func (d *defaults) complete(m MonitorDocument, kind checkKind) *MonitorDocument {
	t := d.checks[kind]
	if kind == targetCheck && m.IntervalInSeconds > 0 { // as in Azure
		t.TimeoutInSeconds = max(1, min(t.TimeoutInSeconds, m.IntervalInSeconds-1))
	}
	t.Rise, t.Failback, t.Initial, t.HoldDown = 1, "auto", "serve", new(yamldoc.Duration(10*time.Minute))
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

// Programs that add profiles to a document use this file to leave out the keys that a profile inherits.

// Inherited returns the keys for which the document has chosen defaults, through profileDefaults or by naming
// an edition after the first. The values are those of a profile with targets.
func (b *Bundle) Inherited() map[string]any {
	d := b.doc.ProfileDefaults
	if b.doc.Edition > 1 {
		e := defaultsOf(b.doc.Edition)
		d.TTL, d.Steering = cmp.Or(d.TTL, e.direct.TTL), cmp.Or(d.Steering, e.direct.Steering)
		d.ClientCacheTime = cmp.Or(d.ClientCacheTime, yamldoc.Duration(time.Duration(max(1, *d.TTL))*time.Second))
		d.MonitorConfig = d.MonitorConfig.monitor().withTiming(e.checks[targetCheck]).timing()
	}
	return keysOf(d)
}

// Recommended returns the keys that a new profile must set to get the defaults of the latest edition. inherited
// comes from Bundle.Inherited, and proxied is set if the profile's clients reach Meridian's gateways.
func Recommended(proxied bool, inherited map[string]any) map[string]any {
	latest := defaultsOf(LatestEdition)
	d := latest.profile(proxied)
	if d.MonitorConfig = latest.checks[targetCheck]; proxied {
		d.MonitorConfig = latest.checks[gatewayCheck]
	}
	check, _ := inherited["monitorConfig"].(map[string]any)
	if check["intervalInSeconds"] != nil || check["timeoutInSeconds"] != nil { // these two must fit together
		d.MonitorConfig.IntervalInSeconds, d.MonitorConfig.TimeoutInSeconds = 0, 0
	}
	out := withoutKeys(keysOf(d), inherited)
	out["monitorConfig"] = withoutKeys(keysOf(d.MonitorConfig), check)
	return out
}

// DefaultTTL returns the TTL of a profile in the latest edition, in seconds.
func DefaultTTL(proxied bool) int { return *defaultsOf(LatestEdition).profile(proxied).TTL }

// DefaultMaxTeamTTL returns safety.maxTeamTTL in the latest edition.
func DefaultMaxTeamTTL() int { return defaultsOf(LatestEdition).maxTeamTTL }

// RootStatuses returns the statuses that a check without a path accepts from /, or nil if that is only 200.
func (b *Bundle) RootStatuses() []StatusRangeDocument { return defaultsOf(b.doc.Edition).rootStatuses }

// keysOf returns the keys that a part of a document sets.
func keysOf(document any) (out map[string]any) {
	data, _ := encodeJSON(document) // documents contain only plain values
	_ = json.Unmarshal(data, &out)
	return out
}

func withoutKeys(m, unwanted map[string]any) map[string]any {
	for key := range unwanted {
		delete(m, key)
	}
	return m
}
