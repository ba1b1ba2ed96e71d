package configs

import (
	"bytes"
	"slices"
	"strconv"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/routing"
)

// formerDefaults returns the keys that a valid document lacks to keep what its backends and clients saw with the
// former defaults. It leaves out those that were unsafe, such as automatic failback and slow failover.
func (b *Bundle) formerDefaults() []formerDefault {
	m := migration{doc: &b.doc, gateway: CanonicalProfileName(b.doc.Zone, b.doc.Name)}
	mentionsBaseURL := func(f File) bool { return bytes.Contains(f.Data, []byte("base-url")) }
	m.hasBaseURLs = mentionsBaseURL(File{Data: b.Document}) || slices.ContainsFunc(b.Files, mentionsBaseURL)
	m.steers = b.doc.ProfileDefaults.Steering == "apply" ||
		slices.ContainsFunc(b.doc.Profiles, func(p ProfileDocument) bool { return p.Steering == "apply" })

	m.addIf(b.doc.GeneratedNames == "" && len(b.doc.Profiles) > 0, "", "generatedNames", "all")
	if len(b.doc.Locations) > 0 || b.doc.usesGateways() {
		m.addIf(b.doc.ProfileDefaults.Steering == "", "", "profileDefaults.steering", "observe")
		m.addIf(b.doc.Geo.Learn == "", "", "geo.learn", "observe")
	}
	for i := range b.doc.Backends {
		m.backend(&b.doc.Backends[i])
	}
	for i := range b.doc.APIs {
		m.api(&b.doc.APIs[i])
	}
	m.ownServers()
	for i := range b.doc.Profiles {
		m.targets(&b.doc.Profiles[i])
	}
	return m.keys
}

// migration collects the result of formerDefaults.
type migration struct {
	doc         *ServiceDocument
	gateway     routing.ProfileName
	hasBaseURLs bool // a policy may send requests to a URL
	steers      bool // second attempts need steering: apply
	keys        []formerDefault
}

func (m *migration) addIf(needed bool, owner, key string, value any) {
	if needed {
		m.keys = append(m.keys, formerDefault{owner, key, value})
	}
}

func (m *migration) isGatewayProfile(p *ProfileDocument) bool {
	return CanonicalProfileName(m.doc.Zone, p.Name) == m.gateway
}

// gatewayProfile returns nil if that profile is generated.
func (m *migration) gatewayProfile() *ProfileDocument {
	for i := range m.doc.Profiles {
		if m.isGatewayProfile(&m.doc.Profiles[i]) {
			return &m.doc.Profiles[i]
		}
	}
	return nil
}

func (m *migration) backend(d *BackendDocument) {
	u, err := netparse.DestinationURL(d.URL)
	if err != nil { // a pool has no URL
		return
	}
	b, owner := &backend.Backend{URL: u}, entryPath("backends", d.Name)
	changesHost := b.Kind() == backend.Requests && backend.HostByScheme.KeepsClients(u)
	m.addIf(d.HostHeader == "" && changesHost, owner, "hostHeader", "backend")
	if d.Probe == nil {
		return
	}
	lacksPath := func(check *MonitorDocument) bool {
		check.Protocol = probeProtocol(check, b)
		return requestsDefaultPath(check)
	}
	m.addIf(lacksPath(d.Probe.monitor()), owner, "probe.path", "/")
	for i := range d.Probe.AdditionalChecks {
		at := entryPath(owner+".probe.additionalChecks", strconv.Itoa(i))
		m.addIf(lacksPath(d.Probe.AdditionalChecks[i].monitor()), at, "path", "/")
	}
}

func (m *migration) api(d *APIDocument) {
	changesHost := d.Backend == ""
	if u, err := netparse.BackendURL(d.ServiceURL); err == nil {
		changesHost = backend.HostByScheme.KeepsClients(u)
	}
	owner := entryPath("apis", d.Name)
	m.addIf(d.HostHeader == "" && (changesHost || m.hasBaseURLs && m.doc.mayRunPolicies(d)), owner, "hostHeader", "backend")
	m.addIf(d.SecondAttempt == nil && m.steers, owner, "secondAttempt", false)
}

// requestsDefaultPath reports whether a check has no path. With a path, it accepts only status 200 by default.
func requestsDefaultPath(check *MonitorDocument) bool {
	return check.Path == "" && protocolOf(check).IsHTTP()
}

// additionalPaths sets the path of the additional checks in the monitorConfig of owner, which may be nil.
func (m *migration) additionalPaths(owner string, check *MonitorDocument, path string) {
	for i, d := range yamldoc.Or(check, MonitorDocument{}).AdditionalChecks {
		at := entryPath(owner+".monitorConfig.additionalChecks", strconv.Itoa(i))
		m.addIf(requestsDefaultPath(d.monitor()), at, "path", path)
	}
}

// ownServers covers the servers under locations[].gateways, which were probed like Meridian's gateways.
func (m *migration) ownServers() {
	if !slices.ContainsFunc(m.doc.Locations, func(l LocationDocument) bool { return l.listsOwnServers() }) {
		return
	}
	own, owner := m.gatewayProfile(), entryPath("profiles", m.doc.Name)
	var shared MonitorDocument
	if own != nil {
		shared, owner = yamldoc.Or(own.MonitorConfig, shared), entryPath("profiles", own.Name)
	}
	m.addIf(own == nil, owner, "trafficRoutingMethod", "Performance")
	m.addIf(requestsDefaultPath(&shared), owner, "monitorConfig.path", statusPath)
	m.additionalPaths(owner, &shared, statusPath)
	for i := range m.doc.Profiles {
		m.locationChecks(&m.doc.Profiles[i], protocolOf(&shared).IsHTTP())
	}
}

// locationChecks covers the checks that a profile makes of the servers in its locations.
func (m *migration) locationChecks(p *ProfileDocument, inheritsPath bool) {
	owner := entryPath("profiles", p.Name)
	appliesToLocations := p.MonitorConfig != nil && !p.probesTargets() && !m.isGatewayProfile(p)
	if appliesToLocations {
		m.additionalPaths(owner, p.MonitorConfig, statusPath)
	}
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		check, at := p.monitorOf(e), entryPath(owner+".endpoints", e.Name)
		if e.AnswersGateways() && check.Host == "" && (appliesToLocations || e.MonitorConfig != nil) {
			m.addIf(!inheritsPath && check.hasRequest() && requestsDefaultPath(&check), at, "monitorConfig.path", statusPath)
			m.additionalPaths(at, e.MonitorConfig, statusPath)
		}
	}
}

// targets covers the checks of a profile's targets. It sets their keys on the profile if no location shares them.
func (m *migration) targets(p *ProfileDocument) {
	owner, isGateway := entryPath("profiles", p.Name), m.isGatewayProfile(p)
	onProfile := !isGateway && !slices.ContainsFunc(p.Endpoints, func(e EndpointDocument) bool { return e.AnswersGateways() })
	inheritsPath, inheritsTimeout := false, false
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		check, at := p.monitorOf(e), entryPath(owner+".endpoints", e.Name)
		if e.AlwaysServe == yamldoc.Enabled || e.Target == "" && check.Host == "" {
			continue
		}
		if onProfile && e.MonitorConfig == nil {
			inheritsPath = true
		} else {
			m.addIf(requestsDefaultPath(&check), at, "monitorConfig.path", "/")
			m.additionalPaths(at, e.MonitorConfig, "/")
		}
		// ExternalDNS replaces the monitorConfig of its endpoints, but keeps that of their profile.
		if own := yamldoc.Or(e.MonitorConfig, MonitorDocument{}); onProfile && own.IntervalInSeconds+own.TimeoutInSeconds == 0 {
			inheritsTimeout = true
		} else if !isGateway {
			m.timeout(at, check)
		}
	}
	shared := yamldoc.Or(p.MonitorConfig, MonitorDocument{})
	m.addIf(inheritsPath && requestsDefaultPath(&shared), owner, "monitorConfig.path", "/")
	if inheritsTimeout {
		m.timeout(owner, shared)
	}
	if p.probesTargets() && !isGateway {
		m.additionalPaths(owner, p.MonitorConfig, "/")
	}
}

// timeout keeps the timeout of a target's check, if today's default is shorter.
func (m *migration) timeout(owner string, check MonitorDocument) {
	check = check.withTiming(m.doc.ProfileDefaults.MonitorConfig)
	former := completeTiming(check, targetCheck, azureTiming()).TimeoutInSeconds
	current := completeTiming(check, targetCheck, builtInTiming(targetCheck)).TimeoutInSeconds
	m.addIf(current < former, owner, "monitorConfig.timeoutInSeconds", former)
}
