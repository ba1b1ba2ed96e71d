package node

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"meridian/internal/testing/geotest"
	"meridian/internal/testing/world"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// This file writes the configuration of a generated world, with the settings of `meridian init`.

const worldName = "www.gtm.test"

// worldCountry returns the country of a region's clients. The locations are those of simLocations.
func worldCountry(region int) routing.GeoCode {
	return []routing.GeoCode{"US", "DE", "JP", "BR", "AU"}[region]
}

// worldService holds the settings of the service that a world.World does not choose.
type worldService struct {
	steering   string
	members    int       // backends in each region, on consecutive ports
	capacities []float64 // requests a second for each region, or nil
}

// worldDocument returns the service document.
func worldDocument(w world.World, sites []worldSite, service worldService) string {
	var servers, locations, backends, members, endpoints strings.Builder
	for i, s := range sites {
		name := simLocations()[i]
		fmt.Fprintf(&servers, "  - {name: ns%d.gtm.test, addresses: %s}\n", i+1, nodeAddressList(w, s))
		switch {
		case service.capacities != nil:
			fmt.Fprintf(&locations, "  - {name: %s, sku: {capacity: 1}, unitCapacity: {requestsPerSecond: %v}}\n",
				name, service.capacities[i])
		case w.Gateways:
			fmt.Fprintf(&locations, "  - {name: %s, sku: {capacity: 1}}\n", name)
		default:
			fmt.Fprintf(&locations, "  - {name: %s, gateways: [{name: %[1]s-www1, addresses: %s, port: %d}]}\n",
				name, addressList(s.target, w.Families()), worldAppPort)
		}
		for m := range service.members {
			fmt.Fprintf(&backends, "  - {name: %s-backend%d, url: 'http://%s:%d', region: %[1]s, probe: {path: /status}}\n",
				name, m+1, s.backend, worldAppPort+m)
			fmt.Fprintf(&members, "{id: %s-backend%d}, ", name, m+1)
		}
		fmt.Fprintf(&endpoints, "      - {name: %s, location: %[1]s, geoMapping: [%s]}\n", name, worldCountry(i))
	}
	ttl, timeout, fastInterval := worldTTL, 5, "500ms"
	if w.Gateways {
		ttl, timeout, fastInterval = worldGatewayTTL, 3, "250ms"
	}
	document := fmt.Sprintf(`name: www
zone: gtm.test
nameServers:
%sprimaryNode: %s-1
locations:
%ssafety: {maxTeamTTL: 120}
geo: {learn: apply}
profiles:
  - name: www
    trafficRoutingMethod: %s
    ttl: %d
    clientCacheTime: 30s
    steering: %s
    monitorConfig:
      intervalInSeconds: 10
      timeoutInSeconds: %d
      fastInterval: %s
`, &servers, simLocations()[0], &locations, w.Method, int(ttl.Seconds()), service.steering, timeout, fastInterval)
	if !w.Gateways {
		document += "      path: /status\n"
	}
	if w.Method == world.Geographic {
		document += "    endpoints:\n" + endpoints.String()
	}
	if w.Gateways {
		document += fmt.Sprintf(`backends:
%s  - {name: nearest, type: Pool, pool: {prefer: region, services: [%s]}}
apis:
  - {name: default, path: /, backend: nearest}
`, &backends, &members)
	}
	return document
}

// worldNodeFile returns the node file of a region. It has no admin role, because the test calls the views.
func worldNodeFile(w world.World, sites []worldSite, region int, dataDir string) string {
	s := sites[region]
	var join []string
	for _, other := range slices.Delete(slices.Clone(sites), region, region+1) {
		join = append(join, fmt.Sprintf("%q", netip.AddrPortFrom(gossipAddress(w, other), worldGossipPort)))
	}
	roles, advertise, more := "dns, probe", "", ""
	if w.Gateways {
		roles, more = roles+", gateway", worldGatewaySection(w, s)
	} else if w.Network == world.Peering {
		advertise = ", advertise: " + nodeAddressList(w, s)
	}
	if region == 0 {
		more += "service: service.yaml\n"
	}
	return fmt.Sprintf(`node: {name: %s-1, location: %[1]s, roles: [%s], dataDir: %q, secretsKeyFile: secrets.key}
resolver: {servers: ["127.0.0.1:9"]}
probe: {references: [%q]}
dns: {listen: [%q]%s}
cluster: {bind: %q, advertise: %q, join: [%s], keyFile: gossip.key}
%s`, simLocations()[region], roles, dataDir,
		netip.AddrPortFrom(s.resolver, worldDNSPort), netip.AddrPortFrom(s.private, worldDNSPort), advertise,
		netip.AddrPortFrom(s.private, worldGossipPort), netip.AddrPortFrom(gossipAddress(w, s), worldGossipPort),
		strings.Join(join, ", "), more)
}

// worldGatewaySection returns the gateway section of a node file. In a world without certificates, it has TLS
// listeners whose certificate fails the probes, and clients use the plain listeners.
func worldGatewaySection(w world.World, s worldSite) string {
	bound := []netip.Addr{s.private}
	if w.Network == world.DualStack {
		bound = append(bound, s.public[world.IPv6])
	}
	var listeners []string
	for _, a := range bound {
		listeners = append(listeners, fmt.Sprintf("{address: %q}", netip.AddrPortFrom(a, worldGatewayPort)))
		if w.NoCertificates {
			listeners = append(listeners, fmt.Sprintf("{address: %q, tls: true, certificate: bad.crt, key: bad.key}",
				netip.AddrPortFrom(a, worldTLSPort)))
		}
	}
	return fmt.Sprintf("gateway: {listen: [%s], advertise: %s}\n", strings.Join(listeners, ", "), nodeAddressList(w, s))
}

// gossipAddress returns the address at which other nodes reach the node of a site.
func gossipAddress(w world.World, s worldSite) netip.Addr {
	if w.Network == world.Peering {
		return s.private
	}
	return s.public[w.NodeFamily()]
}

func nodeAddressList(w world.World, s worldSite) string {
	return addressList(s.public, slices.DeleteFunc(w.Families(), func(f world.Family) bool { return !w.NodesHave(f) }))
}

func addressList(addresses worldAddresses, families []world.Family) string {
	var quoted []string
	for _, f := range families {
		quoted = append(quoted, fmt.Sprintf("%q", addresses[f]))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// worldAtlas locates the clients of a world. The next nearest location of a client is the next one in the list.
type worldAtlas struct {
	geotest.Atlas
	sites []worldSite
}

func (a worldAtlas) Table(places []geo.Place, _ *geo.LatencyTable, _ *rtt.Table) (*routing.ClientTable, error) {
	rankFrom := func(first int) (rank []routing.LocationID) {
		for i := range places {
			rank = append(rank, routing.LocationID((first+i)%len(places)))
		}
		return rank
	}
	classes := []routing.ClassInfo{{Geo: routing.World, Rank: rankFrom(0)}}
	for region := range a.sites {
		home := slices.IndexFunc(places, func(p geo.Place) bool { return string(p.Name) == simLocations()[region] })
		classes = append(classes, routing.ClassInfo{Geo: worldCountry(region), Rank: rankFrom(home)})
	}
	var blocks []routing.Block
	for _, f := range []world.Family{world.IPv4, world.IPv6} {
		for region, s := range a.sites {
			network := netip.PrefixFrom(s.client[f], map[world.Family]int{world.IPv4: 24, world.IPv6: 48}[f]).Masked()
			blocks = append(blocks, routing.Block{Prefix: network, Class: routing.ClassID(region + 1)})
		}
	}
	return routing.NewClientTable(slices.Values(blocks), classes)
}
