package configs

import "slices"

// upgradeNotes points out the keys of a document without an edition that earlier releases treat differently.
func (c *compiler) upgradeNotes() {
	if c.defaults.upgradeNotes {
		c.warnOfFormerlyIgnoredChecks()
		c.noteMissingALPN()
	}
}

// warnOfFormerlyIgnoredChecks warns about each monitorConfig that applies only to locations, unless an
// endpoint confirms it.
func (c *compiler) warnOfFormerlyIgnoredChecks() {
	for i := range c.doc.Profiles {
		d, profile := &c.doc.Profiles[i], &c.out.Plan.Profiles[i]
		applies := profile.Name != c.gatewayName() && !d.probesTargets() && slices.ContainsFunc(profile.Endpoints, isProbed)
		confirmed := slices.ContainsFunc(d.Endpoints, func(e EndpointDocument) bool { return e.MonitorConfig != nil })
		if d.MonitorConfig != nil && applies && !confirmed {
			c.r.warn(c.origins[i].at.key("monitorConfig"),
				"decides the health of this profile's locations, but releases up to 0.3.0 ignore it. "+
					"Before you upgrade from one of them, remove it or make sure that the gateways pass it. "+
					"To confirm it, move to edition 2, or add monitorConfig: {} to one of the endpoints")
		}
	}
}

func (c *compiler) noteMissingALPN() {
	for i := range c.out.Gateways {
		if g, at := &c.out.Gateways[i], c.gatewayPaths[i]; at != nil && g.TLS && len(g.ALPN) == 0 && !g.Balancer {
			c.note(at.key("alpn"), "is not set, so answers have no HTTPS record, although releases up to 0.4.0 serve one. "+
				"To keep it, list the protocols of each server with tls, as in alpn: [h2, http/1.1]")
			return
		}
	}
}
