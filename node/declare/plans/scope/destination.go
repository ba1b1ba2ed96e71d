package scope

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"meridian/configs"
	"meridian/routing"
)

// destination is a server that nodes connect to.
type destination struct {
	host    string     // an IP address, a name, or NAMESPACE/NAME of a Kubernetes Service
	ip      netip.Addr // valid if host is an IP address
	port    string
	purpose purpose
}

// purpose keeps a team from using a destination for more than it was allowed for.
type purpose int

const (
	forRequests purpose = iota
	forEndpointProbes
	forProbePayloads // an endpoint probe with send, which can be any command
	forKeys          // an OpenID provider, whose discovery document can name any other host
)

func newDestination(host, port string, p purpose) destination {
	d := destination{host: host, port: strings.TrimLeft(port, "0"), purpose: p}
	if ip, err := netip.ParseAddr(host); err == nil {
		d.ip = ip.Unmap()
		d.host = d.ip.String()
	} else if isASCII(host) {
		d.host = strings.TrimSuffix(strings.ToLower(host), ".")
	}
	return d
}

// address returns the object that a backend at d claims.
func (d destination) address() object {
	host, _, _ := strings.Cut(d.host, "%")
	if host == "localhost" {
		host = "127.0.0.1"
	}
	return address.named(net.JoinHostPort(host, d.port))
}

// isASCII is false for the names that IDNA may convert to another name.
func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

// addDestination records that an object connects to d. If d is the host name of a profile,
// that profile's targets become destinations too, even those that are not probed.
func (x *Index) addDestination(from object, d destination) {
	if slices.Contains(x.destinations[from], d) {
		return
	}
	x.destinations[from] = append(x.destinations[from], d)
	if id, match := x.service.ProfileOf(d.host); match > configs.HostFallback {
		x.addTargets(from, profile.named(x.nameOf(id)), d)
	}
}

func (x *Index) addTargets(from, p object, via destination) {
	if via.purpose != forEndpointProbes {
		x.resolvers[from] = append(x.resolvers[from], p)
	}
	if x.expanded[profileUse{p, via}] {
		return
	}
	x.expanded[profileUse{p, via}] = true
	for i := range x.endpoints[p] {
		switch t := &x.endpoints[p][i].Target; {
		case t.Kind == routing.TargetProfile:
			x.addTargets(p, profile.named(string(t.Profile)), via)
		case t.Addr.IsValid():
			x.addDestination(p, newDestination(t.Addr.String(), via.port, via.purpose))
		case t.Kind != routing.TargetLocation:
			x.addDestination(p, newDestination(t.Name, via.port, via.purpose))
		}
	}
}

// profileUse is a profile and a destination that resolves through it.
type profileUse struct {
	profile object
	via     destination
}

// addedDestinations lists the destinations that the change adds to an object.
func (c change) addedDestinations(o object) []destination {
	return slices.DeleteFunc(slices.Clone(c.after.destinations[o]), func(d destination) bool {
		return slices.Contains(c.before.destinations[o], d)
	})
}

// checkDestinations rejects the destinations that the team neither uses nor has been granted.
// The address of another owner's backend is refused even with a grant. Without a grant, endpoints may probe
// public addresses, and those of locations on ports 80 and 443 and on the ports of the gateways and their
// checks. A grant for an OpenID provider also covers its jwks_uri, and the default endpoint of
// validate-azure-ad-token needs none.
func (c change) checkDestinations() error {
	objects := c.objectsWith(func(o object) bool { return c.after.owns(c.profiles, o) && len(c.addedDestinations(o)) > 0 })
	if len(objects) == 0 {
		return nil
	}
	inUse := map[destination]bool{}
	for o, list := range c.before.destinations {
		if c.before.owns(c.profiles, o) {
			for _, d := range list {
				inUse[d] = true
				if d.purpose == forRequests {
					d.purpose = forProbePayloads
					inUse[d] = true
				}
				d.purpose = forEndpointProbes
				inUse[d] = true
			}
		}
	}
	for _, o := range objects {
		for _, d := range c.addedDestinations(o) {
			if err := c.checkUse(d.address(), false); err != nil {
				return fmt.Errorf("%s %w", o, err)
			}
			if !inUse[d] && !c.mayAdd(d) {
				return c.notGranted(o, d)
			}
		}
	}
	return nil
}

func (c change) mayAdd(d destination) bool {
	if d.purpose == forEndpointProbes && (isPublic(d.ip) || c.after.locationPorts[d]) {
		return true
	}
	exact := c.needsExactGrant(d)
	return slices.ContainsFunc(c.grants, func(g Grant) bool { return g.matches(d, exact) })
}

// needsExactGrant reports whether d can lead to other hosts, because it is an OpenID provider
// or because the plan decides what its name resolves to.
func (c change) needsExactGrant(d destination) bool {
	s := c.after.service
	for i := range s.Zones {
		if strings.HasSuffix("."+d.host+".", "."+string(s.Zones[i].Origin)) {
			return true
		}
	}
	return d.purpose == forKeys || c.after.ownerOfHost(d.host) != cluster
}

func (c change) notGranted(o object, d destination) error {
	pattern, note := net.JoinHostPort(d.host, d.port), ""
	switch {
	case strings.HasPrefix(d.host, "/"):
		return fmt.Errorf("%s must name its Kubernetes Service as NAME.NAMESPACE, and needs a token with --allow-address NAMESPACE/NAME", o)
	case strings.Contains(d.host, "/"), d.port == "":
		pattern = d.host
	case !c.after.mentions(o, d.host): // it may come from a secret
		pattern = "HOST:PORT"
	}
	if c.needsExactGrant(d) {
		note = " (wildcards and CIDRs do not match OpenID providers or Meridian's own names)"
	}
	return fmt.Errorf("%s would connect to an address that the token has not been granted; ask an administrator for a token with --allow-address %s%s", o, pattern, note)
}

// mentions reports whether a host is written in an object's definition or files.
func (x *Index) mentions(o object, host string) bool {
	return strings.Contains(strings.ToLower(x.content[o]), host) ||
		slices.ContainsFunc(x.uses[o], func(f object) bool { return f.kind == file && x.mentions(f, host) })
}

// isPublic reports whether an address is outside the ranges that are used inside networks.
func isPublic(ip netip.Addr) bool {
	in := func(network string) bool { return netip.MustParsePrefix(network).Contains(ip) }
	internal := []string{
		"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "198.18.0.0/15", "240.0.0.0/4",
		"168.63.129.16/32",       // the host of an Azure virtual machine
		"2001::/32", "2002::/16", // tunnels to IPv4 addresses
	}
	return ip.IsGlobalUnicast() && !ip.IsPrivate() && (ip.Is4() || in("2000::/3")) && !slices.ContainsFunc(internal, in)
}
