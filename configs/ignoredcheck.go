package configs

import (
	"slices"

	"meridian/routing"
)

// Releases up to 0.3.0 ignore the monitorConfig of a profile whose probed endpoints are all
// locations. A document that was written for them may have one that the gateways do not pass.

// requiresServiceChecks reports whether a profile has a key that those releases reject.
func (c *compiler) requiresServiceChecks() bool {
	for i := range c.out.Plan.Profiles {
		if d := c.origins[i].doc; d != nil && (d.Steering != "" || d.MonitorConfig != nil && d.MonitorConfig.FastInterval != 0) {
			return true
		}
	}
	return false
}

// warnIfFormerlyIgnored warns about the monitorConfig at p, unless an endpoint shows that it is meant.
func (c *compiler) warnIfFormerlyIgnored(profile *routing.Profile, d *ProfileDocument, p *path) {
	applies := profile.Name != c.gatewayName() && !d.probesTargets() && slices.ContainsFunc(profile.Endpoints, isProbed)
	confirmed := slices.ContainsFunc(d.Endpoints, func(e EndpointDocument) bool { return e.MonitorConfig != nil })
	if applies && !confirmed {
		c.r.warn(p, "decides the health of this profile's locations, but releases up to 0.3.0 ignore it. "+
			"Before you upgrade from one of them, remove it or make sure that the gateways pass it. "+
			"To confirm it once all nodes run 0.4.0 or later, add monitorConfig: {} to one of the endpoints")
	}
}
