package configs

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"slices"
	"strings"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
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

// monitorCompiler builds the probe targets of endpoints and gateways.
type monitorCompiler struct {
	*compiler
	secrets   *secretCompiler
	locations *locationCompiler
	checks    *checkCompiler
	profiles  *profileCompiler
}

// compile builds the probe targets: every target endpoint without alwaysServe, every
// address of every gateway, and the checks that services make of those addresses.
func (c *monitorCompiler) compile() {
	var shared probeCertificates
	var locations []*probedEndpoint
	c.out.Monitors = slices.Grow(c.out.Monitors, c.countProbed()+2*len(c.out.Gateways))
	next := routing.EndpointID(0)
	for i := range c.out.Plan.Profiles {
		profile, o := &c.out.Plan.Profiles[i], c.profiles.origins[i]
		var certificates probeCertificates
		if o.doc != nil && o.doc.MonitorConfig != nil {
			certificates = c.checks.probeCertificates(&o.doc.MonitorConfig.TLS, o.at.Key("monitorConfig").Key("tls"))
			certificates.additional = c.checks.additionalCertificates(o.doc.MonitorConfig, o.at.Key("monitorConfig"))
			c.warnIfUnprobed(profile, o.at.Key("monitorConfig"))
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
	c.warnOfRefusedChecks(locations)
}

// countProbed returns the number of endpoints that are likely to get a monitor.
func (c *monitorCompiler) countProbed() (n int) {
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

func (c *monitorCompiler) warnIfUnprobed(profile *routing.Profile, p *yamldoc.Path) {
	if profile.Name != c.gatewayName() && len(profile.Endpoints) > 0 && !slices.ContainsFunc(profile.Endpoints, isProbed) {
		c.r.Warn(p, "has no effect because it applies to none of this profile's endpoints; it is not used for nested profiles or endpoints with alwaysServe")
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
func (c *monitorCompiler) probedEndpoint(id routing.ProfileID, j int, position routing.EndpointID,
	certificates probeCertificates,
) *probedEndpoint {
	profile, o := &c.out.Plan.Profiles[id], c.profiles.origins[id]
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
	at := o.at.Key("endpoints").Item(j).Key("monitorConfig")
	if d.MonitorConfig.TLS != (ProbeTLSDocument{}) {
		e.certificates = c.checks.probeCertificates(&e.doc.TLS, at.Key("tls"))
		e.certificates.additional = certificates.additional
	}
	if len(d.MonitorConfig.AdditionalChecks) > 0 {
		e.certificates.additional = c.checks.additionalCertificates(d.MonitorConfig, at)
	}
	return e
}

// monitor returns the endpoint's monitor, without a destination and a check.
func (e *probedEndpoint) monitor() Monitor {
	return Monitor{ID: e.id, Profile: e.profileName, Endpoint: e.Name, Position: e.position, Location: e.Home()}
}

// probesTargets reports whether an endpoint of the profile has a target that is probed.
func (d *ProfileDocument) probesTargets() bool {
	return slices.ContainsFunc(d.Endpoints, func(e EndpointDocument) bool { return e.Target != "" && e.AlwaysServe != yamldoc.Enabled })
}

// monitorOf returns the profile's monitorConfig with the changes of one endpoint.
func (d *ProfileDocument) monitorOf(e *EndpointDocument) MonitorDocument {
	m := yamldoc.Or(d.MonitorConfig, MonitorDocument{})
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

// hasRequest reports whether a check sets more than its timing.
func (m MonitorDocument) hasRequest() bool {
	set := MonitorDocument{}.with(m)
	return !reflect.DeepEqual(set, set.withoutRequest())
}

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
		} else if f := from.Field(i); isSet(f) {
			to.Field(i).Set(f)
		}
	}
}

// isSet reports whether a key has a value. An empty list is not distributed to other nodes, so it does not count.
func isSet(f reflect.Value) bool { return !f.IsZero() && (f.Kind() != reflect.Slice || f.Len() > 0) }

// endpointMonitor returns the monitor of an endpoint's target, or of monitorConfig.host.
func (c *monitorCompiler) endpointMonitor(e *probedEndpoint) Monitor {
	m, target := e.monitor(), e.Target
	if m.Indirect = e.doc.Host != ""; m.Indirect {
		target, _ = netparse.Target(e.doc.Host) // checkMonitorConfigs reports errors
	}
	m.Host, m.Addr = strings.TrimSuffix(target.Name, "."), target.Addr
	m.Check = c.checks.checkOf(c.checks.inheritTiming(&e.doc, kindOfTargets(m.Profile == c.gatewayName())), e.headers)
	e.certificates.addTo(&m.Target)
	m.Additional = additionalTargets(&e.doc, e.certificates, func(d *MonitorDocument) healthprobe.Check {
		return c.checks.checkOf(c.checks.inheritTiming(d, targetCheck), nil)
	})
	return m
}

// gatewayMonitorConfig returns the monitorConfig of the gateway profile.
// That check also gives the health status of a location itself, as opposed to that of one service in it.
func (c *profileCompiler) gatewayMonitorConfig() (doc MonitorDocument) {
	if at, ok := c.byName[c.gatewayName()]; ok && c.origins[at].doc != nil {
		return yamldoc.Or(c.origins[at].doc.MonitorConfig, doc)
	}
	return doc
}

// gatewayMonitors lists the addresses and host names of gateways, with the probe
// settings of the gateway profile.
func (c *monitorCompiler) gatewayMonitors(certificates probeCertificates) {
	doc := c.profiles.gatewayMonitorConfig()
	host := c.out.Name + "." + strings.TrimSuffix(string(c.zone), ".")
	for i := range c.out.Gateways {
		g := &c.out.Gateways[i]
		check := c.checks.addressCheck(doc, g, host, gatewayCheck)
		additional := additionalTargets(&doc, certificates, func(d *MonitorDocument) healthprobe.Check {
			return c.checks.addressCheck(*d, g, host, gatewayCheck)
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

// kindOfTargets returns the kind of check for the targets of a profile.
func kindOfTargets(inGatewayProfile bool) checkKind {
	if inGatewayProfile {
		return serverCheck
	}
	return targetCheck
}

// serviceMonitors gives location endpoints a health of their own, from their profile's
// monitorConfig and from the pools of its APIs. The monitors of the gateways must exist.
// Each kind of check adds a target for every gateway address, which counts towards healthprobe.MaxTargets.
func (c *monitorCompiler) serviceMonitors(endpoints []*probedEndpoint) {
	addresses, gateways := map[routing.LocationName][]Monitor{}, map[string]*Gateway{}
	for i := range c.out.Monitors {
		if m := &c.out.Monitors[i]; m.Gateway != "" {
			addresses[m.Location] = append(addresses[m.Location], *m)
		}
	}
	for i := range c.out.Gateways {
		gateways[c.out.Gateways[i].Name] = &c.out.Gateways[i]
	}
	keys, services := c.poolServices(endpoints)
	c.out.PoolHealth = services
	var own []Monitor
	for _, e := range endpoints {
		own = c.appendOwnChecks(own[:0], e, addresses[e.Location], gateways)
		own = e.appendPoolChecks(own, addresses[e.Location], keys[e.profile])
		if len(own) > 0 && len(c.out.Monitors)+len(own) > healthprobe.MaxTargets { // registering a gateway must not make the document invalid
			c.r.Warn(c.profiles.origins[e.profile].at, "the plan has reached the limit of %d targets, "+
				"so endpoint %s and all later ones follow the status of their location instead of their own health",
				healthprobe.MaxTargets, e.id)
			return
		}
		e.OwnHealth, c.out.Monitors = len(own) > 0, append(c.out.Monitors, own...)
	}
}

// refining returns a monitor of the endpoint that repeats the check of a gateway address.
func (e *probedEndpoint) refining(address *Monitor) Monitor {
	m := e.monitor()
	m.Target, m.Refines = address.Target, address.ID
	m.ID = e.id + address.ID
	if len(m.ID) > maxOwnID {
		m.ID = e.id + "@" + healthprobe.TargetID(shortHash(string(address.ID)))
	}
	return m
}

// maxOwnID keeps the ID of a target within the limit of the prober.
const maxOwnID = 400

func shortHash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:6])
}

// appendOwnChecks appends the monitors for the monitorConfig of a location endpoint.
func (c *monitorCompiler) appendOwnChecks(out []Monitor, e *probedEndpoint, addresses []Monitor, gateways map[string]*Gateway) []Monitor {
	switch {
	case !e.ownCheck:
		return out
	case e.doc.Host != "":
		return append(out, c.endpointMonitor(e))
	}
	doc, host, kind := c.locationCheck(e)
	for i := range addresses {
		m := e.refining(&addresses[i])
		convert := func(d *MonitorDocument) healthprobe.Check {
			return c.checks.addressCheck(*d, gateways[addresses[i].Gateway], host, kind)
		}
		m.Check = convert(&doc)
		if inherited := len(e.doc.AdditionalChecks) == 0 && len(doc.AdditionalChecks) > 0; !inherited {
			m.Additional = additionalTargets(&e.doc, e.certificates, convert)
		}
		if e.doc.TLS != (ProbeTLSDocument{}) || !m.Check.Protocol.UsesTLS() {
			m.Roots, m.Certificate = "", nil
			e.certificates.addTo(&m.Target)
		}
		out = append(out, m)
	}
	return out
}

// locationCheck completes an endpoint's check of a location with that of the gateway profile,
// and returns its default Host header. A check that only changes the timing keeps the request.
func (c *monitorCompiler) locationCheck(e *probedEndpoint) (doc MonitorDocument, host string, kind checkKind) {
	shared, own := c.profiles.gatewayMonitorConfig(), MonitorDocument{}.with(e.doc)
	shared.Initial = "serve" // the status of the gateway applies until this check has one
	if !own.hasRequest() {
		return shared.with(own), c.out.HostOf(c.gatewayName()), gatewayCheck
	}
	doc = shared.withoutRequest()
	doc.TLS = shared.TLS
	doc.TLS.ServerName = ""
	doc = doc.with(own)
	if protocolOf(&doc).IsHTTP() {
		doc.Path = cmp.Or(doc.Path, shared.Path)
	}
	return doc, exampleHost(c.out.HostOf(e.profileName)), serverCheck
}

// appendPoolChecks appends the monitors that ask the gateways about the pools of a service.
func (e *probedEndpoint) appendPoolChecks(out []Monitor, addresses []Monitor, key string) []Monitor {
	for i := range addresses {
		if key != "" && strings.HasPrefix(addresses[i].Check.Path, "/status") {
			m := e.refining(&addresses[i])
			m.ID, m.Service, m.Check.Initial = m.ID+"/backends", key, healthprobe.InitialServe
			out = append(out, m)
		}
	}
	return out
}

// poolServices returns the services whose pools the gateways check separately, and the key of
// each profile. There are none if the health of the gateways is right for every profile.
func (c *monitorCompiler) poolServices(endpoints []*probedEndpoint) (keys map[routing.ProfileID]string, services []pipeline.Service) {
	byPools := slices.ContainsFunc(c.out.Pools, func(p backend.Pool) bool { return p.HealthOfLocation })
	keys, differ := map[routing.ProfileID]string{}, false
	for _, e := range endpoints {
		profile := &c.out.Plan.Profiles[e.profile]
		if !byPools && !profile.SingleActive {
			continue
		}
		if differ = differ || e.ownCheck || profile.SingleActive; keys[e.profile] != "" {
			continue
		}
		uses := c.out.Uses[e.profile]
		s := pipeline.Service{Key: shortHash(string(e.profileName)), APIs: uses.APIs}
		if profile.SingleActive {
			s.Exclusive = &pipeline.Exclusive{
				Profile: string(profile.Name), Locations: homesOf(profile), Delay: c.out.FailoverDelays[profile.Name],
			}
		}
		for _, i := range uses.Listeners {
			s.Listened = append(s.Listened, c.out.Listeners[i].Backends()...)
		}
		keys[e.profile], services = s.Key, append(services, s)
		differ = differ || len(uses.APIs) < len(c.out.APIs) || len(uses.Listeners) < len(c.out.Listeners)
	}
	if !differ {
		return nil, nil
	}
	return keys, services
}
