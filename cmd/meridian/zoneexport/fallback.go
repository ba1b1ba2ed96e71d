package zoneexport

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Exporter writes the zones of one service.
type Exporter struct {
	service  *configs.Service
	options  Options
	profiles map[routing.ProfileName]*profile
	gateways map[routing.LocationName][]api.Gateway
	noAlias  map[dnswire.Name]bool // names that must not be a CNAME
	static   map[dnswire.Name][]dnswire.Record
	steered  map[dnswire.Name]routing.ProfileName
	answers  map[request]answer
}

// profile has the endpoints of a profile that may be exported, the preferred one first.
type profile struct {
	*routing.Profile
	candidates []candidate
}

type candidate struct {
	*routing.Endpoint
	down     bool
	resolved []string // the addresses of a host name, as a node has resolved them
}

type request struct {
	profile  routing.ProfileName
	mayAlias bool
}

// answer is the static answer of a profile.
type answer struct {
	alias     string
	addrs     []netip.Addr
	endpoints []string
	resolved  bool   // addrs come from a host name
	residency bool   // the profile kept clients within their area
	unknown   string // a target whose addresses could not be found
}

func (a answer) isEmpty() bool { return a.alias == "" && len(a.addrs) == 0 }

// New prepares the export of a service.
func New(s *configs.Service, o Options) *Exporter {
	x := &Exporter{
		service: s, options: o, profiles: map[routing.ProfileName]*profile{}, gateways: map[routing.LocationName][]api.Gateway{},
		noAlias: map[dnswire.Name]bool{}, static: map[dnswire.Name][]dnswire.Record{}, steered: map[dnswire.Name]routing.ProfileName{},
		answers: map[request]answer{},
	}
	for _, g := range s.Gateways {
		for _, a := range g.Addrs {
			x.gateways[g.Location] = append(x.gateways[g.Location], api.Gateway{Node: g.Name, Address: a.String()})
		}
		for _, host := range g.Hosts {
			x.gateways[g.Location] = append(x.gateways[g.Location], api.Gateway{Node: g.Name, Address: string(host)})
		}
	}
	for _, l := range o.Locations {
		x.gateways[routing.LocationName(l.ID)] = l.Gateways
	}
	x.indexNames()
	x.findCandidates()
	return x
}

func (x *Exporter) indexNames() {
	for _, z := range x.service.Zones {
		x.noAlias[z.Origin] = true
		for _, r := range z.Records {
			x.noAlias[r.Name], x.static[r.Name] = true, append(x.static[r.Name], r)
			if target, ok := r.Target(); ok && dnswire.TypeName(r.Type) != "CNAME" { // RFC 2181 §10.3
				x.noAlias[target] = true
			}
		}
		for name, id := range z.Profiles {
			x.steered[name] = x.service.Plan.Profiles[id].Name
		}
	}
}

func (x *Exporter) findCandidates() {
	s, id := x.service, 0
	live, off := map[[2]string]api.Endpoint{}, map[routing.LocationName]bool{}
	for _, p := range x.options.Profiles {
		for _, e := range p.Endpoints {
			live[[2]string{p.Name, e.Name}] = e
		}
	}
	for i, state := range s.Switches.Locations {
		off[s.Plan.Locations[i].Name] = state == routing.Off
	}
	for i := range s.Plan.Profiles {
		p := &profile{Profile: &s.Plan.Profiles[i]}
		for j := range p.Endpoints {
			c := candidate{Endpoint: &p.Endpoints[j]}
			disabled := c.Serve != routing.ServePinned && (max(s.Switches.Profiles[i], s.Switches.Endpoints[id]) == routing.Off || off[c.Home()])
			if e, ok := live[[2]string{string(p.Name), string(c.Name)}]; ok {
				disabled = e.Tier == "off" && e.MonitorStatus != "Stopped" // a stopped endpoint only lacks an address
				c.down, c.resolved = e.Tier != "available", e.Addresses
			}
			if id++; !disabled && p.isPublic(c.Endpoint) {
				p.candidates = append(p.candidates, c)
			}
		}
		slices.SortStableFunc(p.candidates, func(a, b candidate) int { return slices.Compare(x.rank(p, a), x.rank(p, b)) })
		x.profiles[p.Name] = p
	}
}

// isPublic is false for an endpoint that only certain networks get, and which may be internal.
// A Subnet profile therefore exports only its fallback, and its name is left out if it has none.
func (p *profile) isPublic(e *routing.Endpoint) bool {
	return p.Method != routing.Subnet || len(e.Subnets) == 0 ||
		slices.ContainsFunc(e.Subnets, func(r routing.AddrRange) bool { return r.First.IsUnspecified() && !r.Last.Next().IsValid() })
}

// rank returns the sort key of a candidate. The lowest is preferred.
// Healthy endpoints come first. Ties are broken by priority in a Priority profile, and otherwise by
// the WORLD mapping, then the largest weight, then the primary location.
func (x *Exporter) rank(p *profile, c candidate) []int {
	last := map[bool]int{true: 1}
	if p.Method == routing.Priority {
		return []int{last[c.down], cmp.Or(c.Priority, routing.MaxPriority+1)}
	}
	return []int{last[c.down], last[!slices.Contains(c.Geo, "WORLD")], -max(c.Weight, 1), last[x.service.Primary != "" && c.Home() != x.service.Primary]}
}

// fallback returns the answer of the first candidate that has one.
func (x *Exporter) fallback(r request) answer {
	out, known := x.answers[r]
	if known {
		return out
	}
	x.answers[r] = out // host names can lead back to the profile
	p, down := x.profiles[r.profile], false
	for _, c := range p.candidates {
		if out.isEmpty() {
			next := x.target(c, r.mayAlias)
			next.unknown, next.endpoints = cmp.Or(out.unknown, next.unknown), []string{string(c.Name)}
			out, down = next, c.down
		} else if more := x.additional(p, c, out); len(more) > 0 && (c.down == down || !hasFamily(out.addrs, more[0])) {
			out.addrs, out.endpoints = slices.Concat(out.addrs, more), append(out.endpoints, string(c.Name))
		}
	}
	out.residency = out.residency || p.Residency || p.Method == routing.Geographic
	x.answers[r] = out
	return out
}

// additional returns the addresses that a further candidate adds to an answer.
// A MultiValue profile exports the addresses of all its healthy endpoints.
func (x *Exporter) additional(p *profile, c candidate, a answer) []netip.Addr {
	switch {
	case a.alias != "":
	case p.Method == routing.MultiValue:
		return x.target(c, false).addrs
	case p.PartialFamilies && !p.SameEndpoint:
		return slices.DeleteFunc(slices.Clone(x.target(c, false).addrs), func(addr netip.Addr) bool { return hasFamily(a.addrs, addr) })
	}
	return nil
}

func hasFamily(addrs []netip.Addr, like netip.Addr) bool {
	return slices.ContainsFunc(addrs, func(a netip.Addr) bool { return a.Is4() == like.Is4() })
}

func (x *Exporter) target(c candidate, mayAlias bool) answer {
	switch t := c.Target; t.Kind {
	case routing.TargetAddress:
		return answer{addrs: []netip.Addr{t.Addr}}
	case routing.TargetProfile:
		return x.fallback(request{t.Profile, mayAlias})
	case routing.TargetName:
		if mayAlias || len(c.resolved) == 0 {
			return x.answerOf([]string{t.Name}, mayAlias)
		}
		a := x.answerOf(c.resolved, false)
		a.resolved = true
		return a
	case routing.TargetLocation, routing.TargetGateway:
	}
	a := x.answerOf(x.gatewayAddresses(c.Target), mayAlias && c.Target.ByHost)
	a.unknown = "the gateways of " + string(c.Target.Location)
	return a
}

// gatewayAddresses returns the working gateways of a target, or else the others.
func (x *Exporter) gatewayAddresses(t routing.Target) []string {
	var working, others []string
	for _, g := range x.gateways[t.Location] {
		switch {
		case t.Kind == routing.TargetGateway && g.Node != t.Node, t.Kind == routing.TargetLocation && g.Behind:
		case g.Verdict == "down" || cmp.Or(g.State, "active") != "active":
			others = append(others, g.Address)
		default:
			working = append(working, g.Address)
		}
	}
	if len(working) == 0 {
		return others
	}
	return working
}

// answerOf converts IP addresses and host names to an answer.
// A host name becomes a CNAME. Where that is not allowed, as at the apex, its current addresses are used.
func (x *Exporter) answerOf(targets []string, mayAlias bool) (a answer) {
	for _, target := range targets {
		host := strings.TrimSuffix(target, ".") + "."
		switch addr, err := netip.ParseAddr(target); {
		case err == nil:
			a.addrs = append(a.addrs, addr)
		case mayAlias:
			return answer{alias: host}
		default:
			a.addrs, a.resolved, a.unknown = append(a.addrs, x.resolve(dnswire.Name(host), 0)...), true, host
		}
	}
	return a
}

// resolve prefers the service's own data, because its name servers may be gone.
func (x *Exporter) resolve(host dnswire.Name, depth int) (addrs []netip.Addr) {
	if name, ok := x.steered[host]; ok {
		return x.fallback(request{profile: name}).addrs
	}
	if x.static[host] == nil {
		return x.options.Lookup(string(host))
	}
	for _, r := range x.static[host] {
		if addr, ok := r.Addr(); ok {
			addrs = append(addrs, addr)
		} else if target, _ := r.Target(); dnswire.TypeName(r.Type) == "CNAME" && depth < dnswire.MaxAliases {
			return x.resolve(target, depth+1)
		}
	}
	return addrs
}
