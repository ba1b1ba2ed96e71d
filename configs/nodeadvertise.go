package configs

import (
	"net/netip"
	"strings"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// advertises reports whether the section sets any key about the advertised address.
func (g *GatewaySection) advertises() bool {
	return len(g.Advertise) > 0 || g.AdvertiseService != "" || g.AdvertisePort != 0 || g.LoadBalanced
}

// advertise compiles the keys that say where clients reach the gateway.
func (c *nodeCompiler) advertise(out *NodeGateway, role bool, p *path) {
	d := &c.doc.Gateway
	switch host := soleHost(d.Advertise); {
	case d.AdvertiseService != "" && len(d.Advertise) > 0:
		c.r.fail(p.key("advertiseService"), "cannot be combined with advertise; remove one of them")
	case d.AdvertiseService != "":
		out.ServiceNamespace, out.ServiceName = c.serviceReference(d.AdvertiseService, p.key("advertiseService"))
	case host != "":
		out.AdvertiseHost = host
	case d.LoadBalanced && len(d.Advertise) == 0:
		c.r.fail(p.key("loadBalanced"), "requires the address of the load balancer; set advertise or advertiseService")
	default:
		out.Advertise = c.advertised(d, out.Listen, role, p)
	}
	out.AdvertisePort = d.AdvertisePort
	out.LoadBalanced = d.LoadBalanced || out.AdvertiseHost != "" || out.ServiceName != ""
}

// soleHost returns the only entry if it is a host name of at least two labels, or "".
func soleHost(entries []string) dnswire.Name {
	if len(entries) == 1 {
		if t, err := parseTarget(entries[0]); err == nil && t.Kind == routing.TargetName && strings.Count(t.Name, ".") > 1 {
			return dnswire.Name(t.Name)
		}
	}
	return ""
}

// serviceReference parses NAME or NAMESPACE/NAME.
func (c *nodeCompiler) serviceReference(text string, p *path) (namespace, name string) {
	namespace, name, qualified := strings.Cut(text, "/")
	if !qualified {
		namespace, name = "", text
	}
	if checkLabel(name) != nil || qualified && checkLabel(namespace) != nil {
		c.r.fail(p, "%s must be NAME or NAMESPACE/NAME, each with 1 to 63 lowercase letters, digits and hyphens", quote(text))
	}
	return namespace, name
}

// advertised returns the addresses that DNS returns for the gateway.
func (c *nodeCompiler) advertised(d *GatewaySection, listeners []GatewayListener, role bool, p *path) []netip.Addr {
	if len(d.Advertise) > 0 {
		return distinctAddrs(c.r, d.Advertise, p.key("advertise"))
	}
	var out []netip.Addr
	for _, l := range listeners {
		host, err := parseListen(l.Address)
		switch {
		case err == nil && isSpecific(host):
			out = appendOnce(out, host.WithZone("").Unmap())
		case err == nil && role:
			c.r.fail(p.key("advertise"), "is missing: list the IP addresses that DNS should return for this gateway; they cannot be derived from listen address %s", quote(l.Address))
		}
	}
	if len(out) > 8 {
		c.r.fail(p.key("advertise"), "gateway.listen has %d different IP addresses, but at most 8 can be advertised; list the ones to advertise here", len(out))
	}
	return out
}
