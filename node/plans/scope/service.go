package scope

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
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
		for j := range p.Endpoints {
			if t := &p.Endpoints[j].Target; t.Kind == routing.TargetProfile {
				x.link(profile.named(string(p.Name)), nested.named(string(t.Profile)))
			}
		}
	}
	for i := range x.service.Monitors {
		if m := &x.service.Monitors[i]; m.Profile != "" {
			x.targets[string(m.ID)] = string(m.Profile)
			x.linkProbe(profile.named(string(m.Profile)), &m.Target)
		}
	}
}

func (x *Index) addBackends() {
	s := x.service
	for i := range s.Backends {
		b := &s.Backends[i]
		from := backend.named(b.Name)
		x.linkURL(from, address, b.URL)
		x.linkURL(from, call, b.Proxy)
		if k := b.Service; k.Name != "" { // a Kubernetes Service has several host names
			x.link(from, address.named(k.Namespace+"/"+k.Name))
		}
	}
	for i := range s.Probes {
		x.linkProbe(backend.named(string(s.Probes[i].ID)), &s.Probes[i])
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
		if x.linkURL(from, address, a.URL); a.URL == nil {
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
// own, except for computed destinations, which the API could influence.
func (x *Index) linkPolicies(from object, references []policy.Reference) {
	for _, r := range references {
		to := x.resolve(r)
		steerable := to.kind == computed && (r.Kind == policy.RefBackend || r.Kind == policy.RefBaseURL)
		if from.kind != api || r.Scope != policy.ScopeGlobal || steerable {
			x.link(from, to)
		}
	}
}

func (x *Index) resolve(r policy.Reference) object {
	switch {
	case r.Kind == policy.RefBaseURL:
		return resolveURL(address, r)
	case r.Kind == policy.RefCallURL:
		return resolveURL(call, r)
	case r.Computed && r.Kind != policy.RefKey:
		return computed.named(string(r.Kind))
	case r.Kind == policy.RefCertificate:
		return x.certificate(r.Name)
	}
	return kind(r.Kind).named(r.Name)
}

// resolveURL accepts a computed URL if its constant prefix extends past the host and port.
func resolveURL(k kind, r policy.Reference) object {
	u, err := url.Parse(strings.TrimSpace(r.Name))
	if err != nil || u.Host == "" || r.Computed && u.Path == "" {
		return computed.named("host")
	}
	return k.named(addressOf(u))
}

func (x *Index) linkURL(from object, k kind, u *url.URL) {
	if u != nil {
		x.link(from, k.named(addressOf(u)))
	}
}

func (x *Index) linkProbe(from object, t *healthprobe.Target) {
	host := t.Host
	if t.Addr.IsValid() {
		host = t.Addr.String()
	}
	x.link(from, call.named(canonicalAddress(host, strconv.Itoa(int(t.Check.Port)))))
}

func addressOf(u *url.URL) string {
	port := "80"
	if u.Scheme == "https" || u.Scheme == "wss" {
		port = "443"
	}
	return canonicalAddress(u.Hostname(), cmp.Or(u.Port(), port))
}

// canonicalAddress gives the spellings of a host and port one form, without DNS lookups.
func canonicalAddress(host, port string) string {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if a, err := netip.ParseAddr(host); err == nil {
		host = a.Unmap().WithZone("").String()
	} else if host == "localhost" {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, strings.TrimLeft(port, "0"))
}
