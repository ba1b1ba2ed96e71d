package configs

import (
	"fmt"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// hostUse says whether a location's listed gateways have host names.
type hostUse uint8

const (
	noHosts   hostUse = iota
	someHosts         // host names and IP addresses
	onlyHosts         // only host names, so the location can be answered with a CNAME
)

// gatewayAddresses parses the IP addresses and host names of a gateway. taken maps each
// address seen so far to its gateway.
func (c *compiler) gatewayAddresses(out *Gateway, d *GatewayDocument, p *path, taken map[routing.Target]string) {
	once := func(text string) (routing.Target, error) {
		t, err := parseTarget(text)
		if err != nil {
			return t, err
		}
		if other, twice := taken[t]; twice {
			return t, fmt.Errorf("%s is already an address of gateway %s", text, quote(other))
		}
		taken[t] = d.Name
		return t, nil
	}
	for _, t := range parseEach(c.r, d.Addresses, p, once) {
		if t.Kind == routing.TargetName {
			out.Hosts = append(out.Hosts, dnswire.Name(t.Name))
		} else {
			out.Addrs = append(out.Addrs, t.Addr)
		}
	}
}

// chooseHostAnswers decides, for each profile added so far, whether locations with host
// names are answered with a CNAME or flattened. The decision depends only on the
// document, so registering a node never changes the type of an answer.
func (c *compiler) chooseHostAnswers() {
	if len(c.hosts) == 0 {
		return
	}
	c.addressed = c.addressedProfiles()
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		for j := range profile.Endpoints {
			t := &profile.Endpoints[j].Target
			t.ByHost = t.Kind == routing.TargetLocation && c.hosts[t.Location] == onlyHosts && !c.addressed[profile.Name]
		}
	}
}

// addressedProfiles returns the profiles that cannot answer with a CNAME. A tree of
// nested profiles must answer either only names or only addresses, so the restriction
// spreads to every profile that is connected by nesting.
func (c *compiler) addressedProfiles() map[routing.ProfileName]bool {
	todo := []routing.ProfileName{apexProfile}
	for i := range c.doc.Hostnames {
		if d := &c.doc.Hostnames[i]; d.DNS == "zone" {
			todo = append(todo, c.hostnameProfile(d))
		}
	}
	for _, r := range c.out.Regions { // the generated profiles are added later, but other profiles may already nest them
		if c.hosts[r.Name] != onlyHosts {
			todo = append(todo, c.locationName(r.Name, "regional"), c.locationName(r.Name, "direct"), c.locationName(r.Name, "internal"))
		}
	}
	connected := map[routing.ProfileName][]routing.ProfileName{}
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		if profile.Flatten || slices.ContainsFunc(profile.Endpoints, c.hasAddresses) {
			todo = append(todo, profile.Name)
		}
		for j := range profile.Endpoints {
			if t := &profile.Endpoints[j].Target; t.Kind == routing.TargetProfile {
				connected[profile.Name] = append(connected[profile.Name], t.Profile)
				connected[t.Profile] = append(connected[t.Profile], profile.Name)
			}
		}
	}
	found := map[routing.ProfileName]bool{}
	for ; len(todo) > 0; todo = todo[1:] {
		if name := todo[0]; !found[name] {
			found[name], todo = true, append(todo, connected[name]...)
		}
	}
	return found
}

// hasAddresses reports whether an endpoint is an IP address, or a location whose
// gateways have IP addresses or may register some.
func (c *compiler) hasAddresses(e routing.Endpoint) bool {
	return e.Target.Kind == routing.TargetAddress || e.Target.Kind == routing.TargetLocation && c.hosts[e.Target.Location] != onlyHosts
}

// checkGatewayLoops reports gateway host names that are names of this service, which
// would create a loop.
func (c *compiler) checkGatewayLoops() {
	own := map[dnswire.Name]bool{}
	for _, h := range c.hostnames {
		own[h.name] = true
	}
	for i := range c.out.Gateways {
		for _, host := range c.out.Gateways[i].Hosts {
			if _, isProfile := c.profileAnswering(host); c.gatewayPaths[i] != nil && (isProfile || own[host]) {
				c.r.fail(c.gatewayPaths[i].key("addresses"), "%s is a name of this service, which would cause a loop; use the host name of the gateway or its load balancer", quote(string(host)))
			}
		}
	}
}
