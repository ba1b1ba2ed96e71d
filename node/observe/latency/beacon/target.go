package beacon

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/configs"
	"meridian/gateway"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// target is where a browser reaches the gateways of a location.
type target struct {
	host     string
	regional bool // host is the name of the location, not of one gateway
	port     uint16
	tls      bool
	internal []netip.Prefix // the clients of an Internal location; nil for a public one
}

func (t target) url() string {
	scheme := "http://"
	if t.tls {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(t.host, strconv.Itoa(int(t.port))) + gateway.BeaconPingPath
}

// reachableFrom reports whether a client should contact t. An Internal location is contacted only by
// clients in its networks.
func (t target) reachableFrom(client netip.Addr) bool {
	return t.internal == nil || slices.ContainsFunc(t.internal, func(p netip.Prefix) bool { return p.Contains(client) })
}

// targetsOf returns a target for each enabled, healthy location in which nodes have
// registered gateways.
func targetsOf(l *snapshot.Live, registered []configs.Gateway) (out []target) {
	ours := map[string]bool{}
	for i := range registered {
		ours[registered[i].Name] = true
	}
	for _, g := range l.Service.Gateways {
		ours[g.Name] = ours[g.Name] || len(g.Nodes) > 0
	}
	for i := range l.Service.Regions {
		r := &l.Service.Regions[i]
		id, known := l.Structure.LocationID(r.Name)
		if !known || !l.Assess(r.Name).Steady() {
			continue
		}
		if t, ok := targetAt(l.Service, r.Name, l.Snapshot.LocationState(id).Gateways, ours); ok {
			if r.Internal {
				t.internal = r.Networks
			}
			out = append(out, t)
		}
	}
	return out
}

// targetAt uses the regional name of a location if every answer to it leads to our
// gateways, on one port. Otherwise it uses the name of one healthy gateway.
func targetAt(s *configs.Service, location routing.LocationName, states []routing.Gateway, ours map[string]bool) (target, bool) {
	at := slices.IndexFunc(states, func(g routing.Gateway) bool { return ours[g.Node] && g.Health != routing.Down })
	if at < 0 {
		return target{}, false
	}
	var regional, single target
	uniform := true
	for i := range s.Gateways {
		g := &s.Gateways[i]
		if g.Name == states[at].Node {
			single = target{host: hostIn(s, g.Name+".node"), port: g.Port, tls: g.TLS}
		}
		if g.Location != location || g.Behind {
			continue
		}
		if !regional.regional {
			regional = target{host: regionalHost(s, location), regional: true, port: g.Port, tls: g.TLS}
		}
		balancer := g.Balancer || len(g.Hosts) > 0 // a listed host name is the load balancer in front of our gateways
		uniform = uniform && (ours[g.Name] || balancer) && g.Port == regional.port && g.TLS == regional.tls
	}
	if uniform && regional.regional {
		return regional, true
	}
	return single, true
}

func regionalHost(s *configs.Service, location routing.LocationName) string {
	return hostIn(s, s.Name+"-"+string(location)+"-01.regional")
}

// hostIn returns the host name of a profile in the service's zone.
func hostIn(s *configs.Service, profile string) string {
	return profile + "." + strings.TrimSuffix(string(s.Zones[0].Origin), ".")
}
