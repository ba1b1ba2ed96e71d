package scope

import (
	"cmp"
	"net/url"
	"reflect"
	"strconv"
	"strings"

	"meridian/gateway/policy"
	"meridian/healthprobe"
	"meridian/routing"
)

// This file adds the references that only the compiler can resolve.

func (x *Index) addProfiles() {
	for i := range x.service.Plan.Profiles {
		p := &x.service.Plan.Profiles[i]
		x.endpoints[profile.named(string(p.Name))] = p.Endpoints
		for j := range p.Endpoints {
			if t := &p.Endpoints[j].Target; t.Kind == routing.TargetProfile {
				x.link(profile.named(string(p.Name)), nested.named(string(t.Profile)))
			}
		}
	}
	for i := range x.service.Monitors {
		if m := &x.service.Monitors[i]; m.Profile != "" {
			x.targets[string(m.ID)] = string(m.Profile)
		}
	}
}

// addDestinations adds the destinations of endpoints and backends, which only Check needs.
func (x *Index) addDestinations() {
	x.destinationsOnce.Do(func() {
		x.addEndpointDestinations()
		x.addBackendDestinations()
	})
}

func (x *Index) addEndpointDestinations() {
	for name, checks := range x.service.PrimaryChecks {
		for i := range checks {
			x.addDestination(profile.named(string(name)), probeDestination(&checks[i].Target))
		}
	}
	gatewayPorts := map[string]string{}
	for i := range x.service.Gateways {
		g := &x.service.Gateways[i]
		gatewayPorts[g.Name] = strconv.Itoa(int(g.Port))
	}
	gateways := map[healthprobe.TargetID][]healthprobe.Target{}
	for i := range x.service.Monitors {
		m := &x.service.Monitors[i]
		if m.Profile != "" {
			x.addProbes(profile.named(string(m.Profile)), m.Parts(), gateways[m.Refines])
			continue
		}
		gateways[m.ID] = m.Parts()
		d := probeDestination(&m.Target)
		// Other ports may belong to the admin API, or to another program on that machine. ICMP has none.
		for _, port := range []string{d.port, gatewayPorts[m.Gateway], "80", "443", ""} {
			x.locationPorts[newDestination(d.host, port, forEndpointProbes)] = true
		}
	}
}

// addProbes adds the destinations of an endpoint's checks. Repeating the gateway profile's checks of the
// same address needs no grant.
// Otherwise, each additional check is a destination of its own.
func (x *Index) addProbes(from object, checks, ofGateway []healthprobe.Target) {
	for i := range checks {
		d, inherited := probeDestination(&checks[i]), healthprobe.Check{}
		if i < len(ofGateway) {
			inherited = ofGateway[i].Check
		}
		c := &checks[i].Check
		if i > 0 && reflect.DeepEqual(c, withTiming(inherited, c)) {
			continue
		}
		if c.Dialog.Send != "" && (i > 0 || c.Dialog.Send != inherited.Dialog.Send || c.Port != inherited.Port) {
			d.purpose = forProbePayloads
		}
		x.addDestination(from, d)
	}
}

func withTiming(c healthprobe.Check, of *healthprobe.Check) *healthprobe.Check {
	c.Interval, c.Timeout = of.Interval, of.Timeout
	return &c
}

func (x *Index) addBackendDestinations() {
	s, probePorts := x.service, map[string][]uint16{}
	for i := range s.Probes {
		for _, t := range s.Probes[i].Parts() {
			if t.Check.Port != 0 { // ICMP goes to the host of the backend, which needs a grant anyway
				probePorts[string(t.ID)] = append(probePorts[string(t.ID)], t.Check.Port)
			}
		}
	}
	for i := range s.Backends {
		b := &s.Backends[i]
		from, d := backend.named(b.Name), urlDestination(b.URL, forRequests)
		if k := b.Service; k.Name != "" { // a Kubernetes Service has several host names
			d = destination{host: k.Namespace + "/" + k.Name, port: cmp.Or(k.PortName, d.port)}
		}
		x.addDestination(from, d)
		for _, port := range probePorts[b.Name] {
			d.port = strconv.Itoa(int(port))
			x.addDestination(from, d)
		}
		if b.Proxy != nil {
			x.addDestination(from, urlDestination(b.Proxy, forRequests))
		}
	}
}

func (x *Index) addBackends() {
	s := x.service
	for i := range s.Backends {
		b := &s.Backends[i]
		x.link(backend.named(b.Name), urlDestination(b.URL, forRequests).address())
		if k := b.Service; k.Name != "" {
			x.link(backend.named(b.Name), address.named(k.Namespace+"/"+k.Name))
		}
	}
	for i := range s.Pools {
		for _, m := range s.Pools[i].Members {
			x.link(backend.named(s.Pools[i].Name), backend.named(m.Backend))
		}
	}
	for i := range s.Listeners {
		for _, name := range s.Listeners[i].Backends() {
			x.link(section.named("listeners"), backend.named(name))
		}
	}
}

func (x *Index) addAPIs() {
	s := x.service
	x.linkPolicies(section.named("policies"), s.Policies.References())
	for _, p := range s.Products {
		x.linkPolicies(product.named(p.ID), p.Policies.References())
	}
	for i := range s.APIs {
		a := &s.APIs[i]
		from := api.named(a.Name)
		if x.linkURL(from, a.URL); a.URL == nil && a.Redirect == nil {
			x.link(from, backend.named(a.Backend))
		}
		for _, p := range a.Access.Products {
			x.link(from, product.named(p.ID))
		}
		x.linkPolicies(from, a.Program.References())
		for j := range a.Operations {
			if p := a.Operations[j].Program; p != a.Program {
				x.linkPolicies(from, p.References())
			}
		}
	}
}

// linkPolicies adds the references of policies. Those of the global policy are not an API's
// own, except for the destinations that the API could influence and the credentials it can see.
func (x *Index) linkPolicies(from object, references []policy.Reference) {
	for _, r := range references {
		own := from.kind != api || r.Scope != policy.ScopeGlobal
		switch r.Kind {
		case policy.RefBaseURL, policy.RefCallURL, policy.RefProviderURL:
			x.linkPolicyURL(from, r, own)
		case policy.RefExposed, policy.RefRedirect:
			x.link(from, x.resolve(r))
		default:
			if own || r.Computed && r.Kind == policy.RefBackend {
				x.link(from, x.resolve(r))
			}
		}
	}
}

func (x *Index) resolve(r policy.Reference) object {
	switch {
	case r.Computed && r.Kind != policy.RefKey:
		return computed.named(string(r.Kind))
	case r.Kind == policy.RefCertificate:
		return x.certificate(r.Name)
	}
	return kind(r.Kind).named(r.Name)
}

// linkPolicyURL accepts a computed URL if its constant prefix extends past the host and port.
func (x *Index) linkPolicyURL(from object, r policy.Reference, own bool) {
	switch u, err := url.Parse(strings.TrimSpace(r.Name)); {
	case err != nil || u.Host == "" || r.Computed && u.Path == "":
		x.link(from, computed.named("host"))
	case !own:
	case r.Kind == policy.RefBaseURL:
		x.linkURL(from, u)
	case r.Kind == policy.RefProviderURL:
		x.addDestination(from, urlDestination(u, forKeys))
	default:
		x.addDestination(from, urlDestination(u, forRequests))
	}
}

// linkURL adds a URL that requests are forwarded to. Unlike a call or a probe, it claims the address.
func (x *Index) linkURL(from object, u *url.URL) {
	if u != nil {
		d := urlDestination(u, forRequests)
		x.link(from, d.address())
		x.addDestination(from, d)
	}
}

func probeDestination(t *healthprobe.Target) destination {
	host := t.Host
	if t.Addr.IsValid() {
		host = t.Addr.String()
	}
	return newDestination(host, strconv.Itoa(int(t.Check.Port)), forEndpointProbes)
}

func urlDestination(u *url.URL, p purpose) destination {
	port := "80"
	if u.Scheme == "https" || u.Scheme == "wss" {
		port = "443"
	}
	return newDestination(u.Hostname(), cmp.Or(u.Port(), port), p)
}
