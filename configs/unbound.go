package configs

import (
	"fmt"
	"slices"
	"strings"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Unbound is an endpoint or a static record that sends clients to a location but is not
// tied to it, so it stays in DNS answers when the location is disabled.
type Unbound struct {
	Location routing.LocationName
	Subject  string // for example "endpoint shop/us (its target is a gateway of the location)"
	Remedy   string // advice on how to remove it from DNS answers

	IsEndpoint bool
	Endpoint   routing.EndpointID
}

// locator determines which location of the document a target belongs to.
type locator struct {
	*hostCompiler
	gateways map[routing.Target]routing.LocationName      // by address and host name
	nodes    map[routing.Target]bool                      // addresses of registered gateways, which cause no warning
	direct   map[routing.ProfileName]routing.LocationName // location of each direct name; these are answered even while it is disabled
	unplaced map[routing.ProfileName]bool                 // cache for hasUnplaced
}

// findUnbound fills Service.Unbound and adds a warning for each entry.
func (c *hostCompiler) findUnbound() {
	if len(c.out.Regions) == 0 || c.r.Failed() { // an invalid document may have nesting loops
		return
	}
	l := locator{
		hostCompiler: c, gateways: map[routing.Target]routing.LocationName{}, nodes: map[routing.Target]bool{},
		direct: map[routing.ProfileName]routing.LocationName{}, unplaced: map[routing.ProfileName]bool{},
	}
	for i := range c.out.Gateways {
		g := &c.out.Gateways[i]
		for _, a := range g.Addrs {
			t := routing.Target{Kind: routing.TargetAddress, Addr: a}
			l.gateways[t], l.nodes[t] = g.Location, c.locations.gatewayPaths[i] == nil && !g.Balancer
		}
		for _, host := range g.Hosts {
			l.gateways[routing.Target{Kind: routing.TargetName, Name: string(host)}] = g.Location
		}
	}
	for i := range c.out.Regions {
		l.direct[c.locationName(c.out.Regions[i].Name, "direct")] = c.out.Regions[i].Name
	}
	l.listEndpoints()
	for i := range c.out.Zones {
		l.listRecords(&c.out.Zones[i])
	}
}

func (l *locator) listEndpoints() {
	next := routing.EndpointID(0)
	for i := range l.out.Plan.Profiles {
		profile := &l.out.Plan.Profiles[i]
		for j := range profile.Endpoints {
			e, id := &profile.Endpoints[j], next
			next++
			location, why := l.endpointIn(e)
			if location == "" {
				continue
			}
			path := string(profile.Name) + "/" + string(e.Name)
			u := Unbound{
				Location: location, IsEndpoint: true, Endpoint: id, Subject: fmt.Sprintf("endpoint %s (%s)", path, why),
				Remedy: fmt.Sprintf("to make it follow the location, %s; until then, remove it from DNS with: meridian endpoint disable %s", bindingAdvice(e, location), shellWord(path)),
			}
			l.out.Unbound = append(l.out.Unbound, u)
			if l.out.Switches.Profiles[i] == routing.On && l.out.Switches.Endpoints[id] == routing.On && !l.nodes[e.Target] {
				l.r.Warn(l.profiles.origins[i].endpoints[e.Name], "%s", u.warning())
			}
		}
	}
}

// bindingAdvice says how to bind an endpoint to a location without changing the
// servers that it leads to.
func bindingAdvice(e *routing.Endpoint, location routing.LocationName) string {
	if e.Location != "" {
		return fmt.Sprintf(`replace its endpointLocation with "location: %s"`, location)
	}
	return fmt.Sprintf(`add "location: %s" to the endpoint`, location)
}

func (u *Unbound) warning() string {
	return fmt.Sprintf("%s stays in DNS answers when location %s is disabled; %s", u.Subject, u.Location, u.Remedy)
}

// endpointIn returns the location that an endpoint leads to without being bound to it,
// and the evidence for that. The location is empty if there is none.
func (l *locator) endpointIn(e *routing.Endpoint) (location routing.LocationName, why string) {
	if e.Bound {
		return "", ""
	}
	t := &e.Target
	if location := l.gateways[*t]; location != "" {
		return location, "its target is a gateway of the location"
	}
	switch t.Kind {
	case routing.TargetLocation, routing.TargetGateway:
		return "", ""
	case routing.TargetProfile:
		if location := l.direct[t.Profile]; location != "" {
			return location, "it nests the location's direct name"
		}
		if !l.hasUnplaced(t.Profile) { // the endpoints below it are bound, or are listed themselves
			return "", ""
		}
	case routing.TargetName, routing.TargetAddress:
	}
	if at, known := l.locations.places[e.Location]; known && l.out.Places[at].Declared {
		return e.Location, "endpointLocation only sets its position"
	}
	return "", ""
}

// hasUnplaced reports whether a profile leads to an address or host name that has no
// location. Such a target is assumed to be in the location of the endpoint that nests
// the profile.
func (l *locator) hasUnplaced(name routing.ProfileName) bool {
	found, known := l.unplaced[name]
	if known {
		return found
	}
	l.unplaced[name] = false
	found = slices.ContainsFunc(l.out.Plan.Profiles[l.profiles.byName[name]].Endpoints, func(e routing.Endpoint) bool {
		return e.Location == "" && l.gateways[e.Target] == "" && (e.Target.Kind != routing.TargetProfile || l.hasUnplaced(e.Target.Profile))
	})
	l.unplaced[name] = found
	return found
}

// listRecords lists the static records that point at a gateway or a direct name.
// Name servers are left out, because a disabled location keeps answering DNS.
func (l *locator) listRecords(zone *dnsconfig.Zone) {
	for i := range zone.Records {
		r := &zone.Records[i]
		location := l.recordIn(r)
		if location == "" || slices.ContainsFunc(zone.NameServers, func(s dnsconfig.NameServer) bool { return s.Name == r.Name }) {
			continue
		}
		u := Unbound{
			Location: location, Subject: fmt.Sprintf("static record %s %s", r.Name, dnswire.TypeName(r.Type)),
			Remedy: "to remove it from DNS together with the location, replace it with a profile or point it at " + string(l.locationName(location, "regional")),
		}
		l.out.Unbound = append(l.out.Unbound, u)
		if a, _ := r.Addr(); !l.nodes[routing.Target{Kind: routing.TargetAddress, Addr: a}] {
			l.r.RecordProblem(r.Line, 1, true, u.warning())
		}
	}
}

func (l *locator) recordIn(r *dnswire.Record) routing.LocationName {
	if a, ok := r.Addr(); ok {
		return l.gateways[routing.Target{Kind: routing.TargetAddress, Addr: a}]
	}
	if dnswire.TypeName(r.Type) == "NS" {
		return ""
	}
	target, _ := r.Target()
	if d, ok := l.out.DirectName(hostText(target)); ok {
		return d.Location
	}
	return l.gateways[routing.Target{Kind: routing.TargetName, Name: string(target)}]
}

// shellWord quotes a text, if necessary, so that a shell reads it as one word.
func shellWord(text string) string {
	if strings.Trim(lower(text), "abcdefghijklmnopqrstuvwxyz0123456789-_./@") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
