package configs

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"slices"
	"strings"

	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/routing"
)

// serviceMonitors gives location endpoints a health of their own, from their profile's
// monitorConfig and from the pools of its APIs. The monitors of the gateways must exist.
func (c *compiler) serviceMonitors(endpoints []*probedEndpoint) {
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
			c.r.warn(c.origins[e.profile].at, "the plan has reached the limit of %d targets, "+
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
func (c *compiler) appendOwnChecks(out []Monitor, e *probedEndpoint, addresses []Monitor, gateways map[string]*Gateway) []Monitor {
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
			return c.addressCheck(*d, gateways[addresses[i].Gateway], host, kind)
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
func (c *compiler) locationCheck(e *probedEndpoint) (doc MonitorDocument, host string, kind checkKind) {
	shared, own := c.gatewayMonitorConfig(), MonitorDocument{}.with(e.doc)
	shared.Initial = "serve" // the status of the gateway applies until this check has one
	if reflect.DeepEqual(own, own.withoutRequest()) {
		return shared.with(own), c.out.HostOf(c.gatewayName()), gatewayCheck
	}
	doc = shared.withoutRequest()
	doc.TLS = shared.TLS
	doc.TLS.ServerName = ""
	doc = doc.with(own)
	if protocolOf(&doc).IsHTTP() {
		doc.Path = cmp.Or(doc.Path, shared.Path)
	}
	return doc, strings.Replace(c.out.HostOf(e.profileName), "*", "health-check", 1), serverCheck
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
func (c *compiler) poolServices(endpoints []*probedEndpoint) (keys map[routing.ProfileID]string, services []pipeline.Service) {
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
