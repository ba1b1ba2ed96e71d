package configs

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"meridian/healthprobe"
	"meridian/routing"
)

// Monitor is a probe target together with the endpoint or gateway that it belongs to.
type Monitor struct {
	// Target.ID is stable across plan changes. It has the form "shop/us" for an endpoint
	// and "@westus2/westus2-1/203.0.113.10" for an address of a gateway. An endpoint's own
	// check of that address has both parts, followed by "/backends" for the health of pools.
	healthprobe.Target

	Profile  routing.ProfileName  // empty for a gateway
	Endpoint routing.EndpointName // empty for a gateway
	Position routing.EndpointID   // index of the endpoint in the plan; unused for a gateway

	Location routing.LocationName // empty for an endpoint that belongs to no location
	Gateway  string               // name of the gateway; empty for an endpoint

	// Refines is the gateway's target if this is an endpoint's own check of its address.
	Refines healthprobe.TargetID
	// Indirect is set if the probed host is not the one in the answer.
	Indirect bool
}

// monitors builds the probe targets: every target endpoint without alwaysServe, every
// address of every gateway, and the checks that services make of those addresses.
func (c *compiler) monitors() {
	var shared probeCertificates
	var locations []*probedEndpoint
	c.out.Monitors = slices.Grow(c.out.Monitors, c.countProbed()+2*len(c.out.Gateways))
	next := routing.EndpointID(0)
	for i := range c.out.Plan.Profiles {
		profile, o := &c.out.Plan.Profiles[i], c.origins[i]
		var certificates probeCertificates
		if o.doc != nil && o.doc.MonitorConfig != nil {
			certificates = c.probeCertificates(&o.doc.MonitorConfig.TLS, o.at.key("monitorConfig").key("tls"))
			certificates.additional = c.additionalCertificates(o.doc.MonitorConfig, o.at.key("monitorConfig"))
			c.warnIfUnprobed(profile, o.at.key("monitorConfig"))
		}
		if profile.Name == c.gatewayName() {
			shared = certificates
		}
		for j := range profile.Endpoints {
			if isProbed(profile.Endpoints[j]) && !c.out.Derived[profile.Name] {
				if e := c.probedEndpoint(routing.ProfileID(i), j, next, certificates); e.Target.Kind == routing.TargetLocation {
					locations = append(locations, e)
				} else {
					c.out.Monitors = append(c.out.Monitors, c.endpointMonitor(e))
				}
			}
			next++
		}
	}
	c.gatewayMonitors(shared)
	c.serviceMonitors(locations)
}

// countProbed returns the number of endpoints that are likely to get a monitor.
func (c *compiler) countProbed() (n int) {
	for i := range c.doc.Profiles {
		d := &c.doc.Profiles[i]
		if d.MonitorConfig != nil || len(c.out.Pools) > 0 || d.probesTargets() {
			n += len(d.Endpoints)
		}
	}
	return min(n, healthprobe.MaxTargets)
}

func isProbed(e routing.Endpoint) bool {
	return e.Serve == routing.ServeProbed && e.Target.Kind != routing.TargetProfile
}

func (c *compiler) warnIfUnprobed(profile *routing.Profile, p *path) {
	if profile.Name != c.gatewayName() && len(profile.Endpoints) > 0 && !slices.ContainsFunc(profile.Endpoints, isProbed) {
		c.r.warn(p, "has no effect because it applies to none of this profile's endpoints; it is not used for nested profiles or endpoints with alwaysServe")
	}
}

// probedEndpoint is an endpoint with its health check settings.
type probedEndpoint struct {
	*routing.Endpoint
	profile     routing.ProfileID
	profileName routing.ProfileName
	position    routing.EndpointID
	id          healthprobe.TargetID

	doc          MonitorDocument
	headers      []HeaderDocument
	certificates probeCertificates
	ownCheck     bool // for a location, doc replaces the check of the gateway profile
}

// probedEndpoint returns endpoint j of a profile, whose monitorConfig has the given certificates.
func (c *compiler) probedEndpoint(id routing.ProfileID, j int, position routing.EndpointID,
	certificates probeCertificates,
) *probedEndpoint {
	profile, o := &c.out.Plan.Profiles[id], c.origins[id]
	e := &probedEndpoint{
		Endpoint: &profile.Endpoints[j], profile: id, profileName: profile.Name, position: position,
		certificates: certificates,
	}
	e.id = healthprobe.TargetID(string(profile.Name) + "/" + string(e.Name))
	if o.doc == nil || j >= len(o.doc.Endpoints) {
		return e
	}
	d := &o.doc.Endpoints[j]
	e.doc, e.headers = o.doc.monitorOf(d), d.CustomHeaders
	// Beside targets, the profile's check is written for those, and the gateways would fail it.
	e.ownCheck = d.MonitorConfig != nil || o.doc.MonitorConfig != nil && profile.Name != c.gatewayName() && !o.doc.probesTargets()
	if d.MonitorConfig == nil {
		return e
	}
	at := o.at.key("endpoints").item(j).key("monitorConfig")
	if d.MonitorConfig.TLS != (ProbeTLSDocument{}) {
		e.certificates = c.probeCertificates(&e.doc.TLS, at.key("tls"))
		e.certificates.additional = certificates.additional
	}
	if len(d.MonitorConfig.AdditionalChecks) > 0 {
		e.certificates.additional = c.additionalCertificates(d.MonitorConfig, at)
	}
	return e
}

// monitor returns the endpoint's monitor, without a destination and a check.
func (e *probedEndpoint) monitor() Monitor {
	return Monitor{Target: healthprobe.Target{ID: e.id}, Profile: e.profileName, Endpoint: e.Name, Position: e.position, Location: e.Home()}
}

// probesTargets reports whether an endpoint of the profile has a target that is probed.
func (d *ProfileDocument) probesTargets() bool {
	return slices.ContainsFunc(d.Endpoints, func(e EndpointDocument) bool { return e.Target != "" && e.AlwaysServe != Enabled })
}

// monitorOf returns the profile's monitorConfig with the changes of one endpoint.
func (d *ProfileDocument) monitorOf(e *EndpointDocument) MonitorDocument {
	m := orDefault(d.MonitorConfig, MonitorDocument{})
	own := e.MonitorConfig
	if own == nil {
		return m
	}
	if own.Protocol != "" && protocolOf(own) != protocolOf(&m) {
		m = m.withoutRequest()
	}
	return m.with(*own)
}

// withoutRequest returns only the keys that say when to probe and how to count the results.
func (m MonitorDocument) withoutRequest() MonitorDocument { return m.timing().monitor() }

// with returns m with the keys that own sets. Inherited times are limited to own's interval.
func (m MonitorDocument) with(own MonitorDocument) MonitorDocument {
	own = own.withTiming(m.timing())
	if own.Send+own.SendHex != "" {
		m.Send, m.SendHex = "", ""
	}
	copySetKeys(reflect.ValueOf(&m).Elem(), reflect.ValueOf(own))
	return m
}

func copySetKeys(to, from reflect.Value) {
	for i := range from.NumField() {
		if from.Type().Field(i).Anonymous {
			copySetKeys(to.Field(i), from.Field(i))
			continue
		}
		// An empty list is not distributed to other nodes, so it must not count here either.
		if f := from.Field(i); !f.IsZero() && (f.Kind() != reflect.Slice || f.Len() > 0) {
			to.Field(i).Set(f)
		}
	}
}

// endpointMonitor returns the monitor of an endpoint's target, or of monitorConfig.host.
func (c *compiler) endpointMonitor(e *probedEndpoint) Monitor {
	m, target := e.monitor(), e.Target
	if m.Indirect = e.doc.Host != ""; m.Indirect {
		target, _ = parseTarget(e.doc.Host) // checkMonitorConfigs reports errors
	}
	m.Host, m.Addr = strings.TrimSuffix(target.Name, "."), target.Addr
	m.Check = c.checkOf(c.inheritTiming(&e.doc, kindOfTargets(m.Profile == c.gatewayName())), e.headers)
	e.certificates.addTo(&m.Target)
	m.Additional = additionalTargets(&e.doc, e.certificates, func(d *MonitorDocument) healthprobe.Check {
		return c.checkOf(c.inheritTiming(d, targetCheck), nil)
	})
	return m
}

// gatewayMonitorConfig returns the monitorConfig of the gateway profile.
func (c *compiler) gatewayMonitorConfig() (doc MonitorDocument) {
	if at, ok := c.byName[c.gatewayName()]; ok && c.origins[at].doc != nil {
		return orDefault(c.origins[at].doc.MonitorConfig, doc)
	}
	return doc
}

// gatewayMonitors lists the addresses and host names of gateways, with the probe
// settings of the gateway profile.
func (c *compiler) gatewayMonitors(certificates probeCertificates) {
	doc := c.gatewayMonitorConfig()
	host := c.out.Name + "." + strings.TrimSuffix(string(c.zone), ".")
	for i := range c.out.Gateways {
		g := &c.out.Gateways[i]
		check := c.addressCheck(doc, g, host, gatewayCheck)
		additional := additionalTargets(&doc, certificates, func(d *MonitorDocument) healthprobe.Check {
			return c.addressCheck(*d, g, host, gatewayCheck)
		})
		add := func(address string, t healthprobe.Target) {
			t.ID, t.Check = healthprobe.TargetID("@"+string(g.Location)+"/"+g.Name+"/"+address), check
			t.Additional = additional
			certificates.addTo(&t)
			c.out.Monitors = append(c.out.Monitors, Monitor{Target: t, Location: g.Location, Gateway: g.Name})
		}
		for _, a := range g.Addrs {
			add(a.String(), healthprobe.Target{Addr: a})
		}
		for _, name := range g.Hosts {
			bare := strings.TrimSuffix(string(name), ".")
			add(bare, healthprobe.Target{Host: bare})
		}
	}
}

// addressCheck returns the health check for a gateway, with the gateway defaults
// applied. Probes send the service's name as the host, because the gateway's
// certificate is for the name that clients use, not for its address or its load
// balancer.
func (c *compiler) addressCheck(doc MonitorDocument, g *Gateway, host string, kind checkKind) healthprobe.Check {
	path := statusPath
	if !g.Registered && !g.Balancer { // one of the user's own servers
		kind, path = serverCheck, c.defaults.serverPath
	}
	if doc.Protocol == "" {
		doc.Protocol = "HTTP"
		if g.TLS {
			doc.Protocol = "HTTPS"
		}
	}
	doc.Port = cmp.Or(doc.Port, int(g.Port))
	if protocolOf(&doc).IsHTTP() {
		doc.Path = cmp.Or(doc.Path, g.Status, path)
	}
	check := c.checkOf(c.inheritTiming(&doc, kind), nil)
	check.Gateway = true
	if check.Protocol.Takes(healthprobe.SettingHeaders) {
		check.Host = cmp.Or(check.Host, host)
	} else if check.Protocol.UsesTLS() {
		check.ServerName = cmp.Or(check.ServerName, host)
	}
	return check
}

// checkOf converts a monitorConfig whose timing is complete. The endpoint's headers override the profile's.
func (c *compiler) checkOf(m *MonitorDocument, endpoint []HeaderDocument) healthprobe.Check {
	out := healthprobe.Check{
		Protocol:  protocolOf(m),
		Timeout:   time.Duration(m.TimeoutInSeconds) * time.Second,
		Tolerated: *m.ToleratedNumberOfFailures,
		Rise:      m.Rise,
		Service:   m.GRPCService,

		FastInterval: max(0, time.Duration(m.FastInterval)),
	}
	// An inherited interval can be shorter than the check's own times.
	out.Interval = max(time.Duration(m.IntervalInSeconds)*time.Second, out.Timeout, out.FastInterval)
	if most := time.Duration(*m.HoldDown); most == 0 {
		out.HoldDown.Off = true
	} else {
		out.HoldDown = healthprobe.HoldDown{Start: min(30*time.Second, most), Most: most}
	}
	if m.Failback == "manual" {
		out.Failback = healthprobe.FailbackManual
	}
	if m.Initial == "wait" {
		out.Initial = healthprobe.InitialWait
	}
	m.setRequest(&out, endpoint)
	if out.Protocol.IsHTTP() && m.Path == "" && len(out.Ranges) == 0 {
		for _, r := range c.defaults.rootStatuses {
			out.Ranges = append(out.Ranges, healthprobe.StatusRange(r))
		}
	}
	out.Values = c.probeValues(m.Send, out.Headers)
	return out
}

// protocolOf returns the protocol of a probe, which is HTTP by default.
func protocolOf(m *MonitorDocument) healthprobe.Protocol {
	protocol, _ := healthprobe.ParseProtocol(cmp.Or(m.Protocol, "HTTP")) // the decoder has already validated the protocol
	return protocol
}

// kindOfTargets returns the kind of check for the targets of a profile.
func kindOfTargets(inGatewayProfile bool) checkKind {
	if inGatewayProfile {
		return serverCheck
	}
	return targetCheck
}
