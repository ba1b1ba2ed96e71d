package configs

import (
	"iter"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// HostMatch says why a host name belongs to a profile. A greater value is more certain.
type HostMatch uint8

// The kinds of matches.
const (
	HostUnmatched HostMatch = iota // the host is unknown, and there is no gateway profile
	HostFallback                   // the host is unknown or ambiguous, so it belongs to the gateway profile
	HostInferred                   // the other hosts of its APIs all belong to the profile
	HostDeclared                   // a profile's name or wildcard, a hostnames entry or a static CNAME record
)

// maxAliasChain is the longest chain of static CNAME records that is followed to a profile.
const maxAliasChain = 16

type hostOwner struct {
	profile routing.ProfileID
	match   HostMatch
}

// hostIndex finds the profile of a host name. Wildcards are keyed by the name after "*.".
type hostIndex struct {
	exact        map[string]hostOwner
	dnsWildcards map[string]hostOwner // in the served zones, where they match as in RFC 4592
	suffixes     map[string]hostOwner // wildcards of hostnames and APIs, which match all names below
	fallback     hostOwner

	mentioned map[string]bool                // see mentionedNames
	existing  map[string]bool                // the names in the served zones, including empty non-terminals
	below     map[string][]routing.ProfileID // the profiles that have a host below each name
}

// ProfileOf returns the profile that a host name belongs to. It does not allocate if the name is
// in lower case. The direct names of all services in a location share one generated profile.
func (s *Service) ProfileOf(host string) (routing.ProfileID, HostMatch) {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if d, ok := s.DirectName(host); ok {
		return s.direct.Locations[string(d.Location)], HostDeclared
	}
	o := s.hostIndex.find(host)
	return o.profile, o.match
}

// Publishes reports whether the plan names a host, in lower case, as one that clients use.
func (s *Service) Publishes(host string) bool {
	x := &s.hostIndex
	if x.mentioned[host] || x.find(host).match > HostFallback {
		return true
	}
	for parent := range parentsOf(host) {
		if x.mentioned[host[len(host)-len(parent)-1:]] {
			return true
		}
	}
	return false
}

// ProfilesOf returns the sorted profiles whose requests match one of an API's hosts, which may
// be a wildcard.
func (s *Service) ProfilesOf(pattern string) (out []routing.ProfileID) {
	x := &s.hostIndex
	parent, wildcard := strings.CutPrefix(pattern, "*.")
	if wildcard {
		out = slices.Clone(x.below[parent])
	}
	complete := len(out) > 0 && x.existing[parent] && !x.existing[pattern] // no unknown name resolves
	if o := x.find(pattern); o.match > HostFallback || o.match == HostFallback && !complete {
		out = append(out, o.profile)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (x *hostIndex) find(host string) hostOwner {
	if o, ok := x.exact[host]; ok {
		return o
	}
	if len(x.dnsWildcards) > 0 && !x.existing[host] {
		if o, ok := x.dnsWildcards[x.encloser(host)]; ok {
			return o
		}
	}
	for parent := range parentsOf(host) {
		// A wildcard record at another provider has no effect in a served zone.
		if o, ok := x.suffixes[parent]; ok && (o.match != HostDeclared || !x.existing[host] && x.encloser(host) == "") {
			return o
		}
	}
	return x.fallback
}

// encloser returns the closest existing name above a host, or "" outside the served zones.
func (x *hostIndex) encloser(host string) string {
	for parent := range parentsOf(host) {
		if x.existing[parent] {
			return parent
		}
	}
	return ""
}

// source returns the name whose records answer for a host: the host itself or a wildcard.
func (x *hostIndex) source(host string) string {
	if x.existing[host] {
		return host
	}
	return "*." + x.encloser(host)
}

// parentsOf yields the names above a host, closest first. It skips those that are too long for
// DNS, which limits the work that a client can cause.
func parentsOf(host string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := max(0, len(host)-dnswire.MaxNameOctets); i < len(host); i++ {
			if host[i] == '.' && !yield(host[i+1:]) {
				return
			}
		}
	}
}

// assign gives a host or a wildcard to a profile. wildcards is dnsWildcards or suffixes.
func (s *Service) assign(host string, o hostOwner, wildcards map[string]hostOwner) {
	x := &s.hostIndex
	x.exact[host] = o
	if parent, ok := strings.CutPrefix(host, "*."); ok {
		wildcards[parent] = o
	}
	if o.match > HostFallback {
		s.Hosts[host] = o.profile
	}
	for parent := range parentsOf(host) {
		if o.match != HostUnmatched {
			x.below[parent] = append(x.below[parent], o.profile)
		}
	}
}

// hostCompiler assigns host names to profiles, and compiles everything that depends on that assignment.
type hostCompiler struct {
	*compiler
	secrets   *secretCompiler
	locations *locationCompiler
	profiles  *profileCompiler
	zones     *zoneCompiler
}

// indexHosts assigns the host names to their profiles, in order of precedence.
func (c *hostCompiler) indexHosts() {
	c.out.Hosts = map[string]routing.ProfileID{}
	c.out.hostIndex = hostIndex{
		exact: map[string]hostOwner{}, dnsWildcards: map[string]hostOwner{}, suffixes: map[string]hostOwner{},
		existing: c.existingNames(), mentioned: c.mentionedNames(), below: map[string][]routing.ProfileID{},
	}
	x := &c.out.hostIndex
	if gateway, exists := c.profiles.byName[c.gatewayName()]; exists {
		x.fallback = hostOwner{routing.ProfileID(gateway), HostFallback}
	}
	for i := range c.out.Zones {
		for name, id := range c.out.Zones[i].Profiles {
			c.out.assign(hostText(name), hostOwner{id, HostDeclared}, x.dnsWildcards)
		}
	}
	c.indexAliases()
	c.indexCNAMEs()
	c.indexAPIHosts()
	for name, profiles := range x.below {
		slices.Sort(profiles)
		x.below[name] = slices.Compact(profiles)
	}
}

func (c *hostCompiler) existingNames() map[string]bool {
	size := len(c.out.Plan.Profiles)
	for i := range c.out.Zones {
		size += len(c.out.Zones[i].Records)
	}
	out := make(map[string]bool, size)
	for i := range c.out.Zones {
		out[hostText(c.out.Zones[i].Origin)] = true
	}
	add := func(name dnswire.Name) {
		for ; !out[hostText(name)] && c.out.zoneOf(name) != nil; name = name.Parent() {
			out[hostText(name)] = true
		}
	}
	for _, name := range c.zones.generatedNames() {
		add(name)
	}
	for i := range c.out.Zones {
		zone := &c.out.Zones[i]
		add(zone.Origin.Parent())
		for j := range zone.Records {
			add(zone.Records[j].Name)
		}
	}
	return out
}

// mentionedNames returns the generated names, those whose static records have a gateway's address, and the hosts
// of APIs. A wildcard has no *.
func (c *hostCompiler) mentionedNames() map[string]bool {
	out, ofGateway := map[string]bool{}, map[netip.Addr]bool{}
	for i := range c.out.APIs {
		for _, host := range c.out.APIs[i].Hosts {
			out[strings.TrimPrefix(host, "*")] = true
		}
	}
	for _, name := range c.zones.generatedNames() {
		out[hostText(name)] = true
	}
	for i := range c.out.Gateways {
		for _, a := range c.out.Gateways[i].Addrs {
			ofGateway[a] = true
		}
	}
	for i := range c.out.Zones {
		for j := range c.out.Zones[i].Records {
			if a, ok := c.out.Zones[i].Records[j].Addr(); ok && ofGateway[a] {
				out[hostText(c.out.Zones[i].Records[j].Name)] = true
			}
		}
	}
	return out
}

// mentionCheckedHosts publishes the names that health checks ask the gateways for.
func (c *hostCompiler) mentionCheckedHosts() {
	for i := range c.out.Monitors {
		if check := &c.out.Monitors[i].Check; check.Gateway && check.Host != "" {
			c.out.hostIndex.mentioned[lower((&url.URL{Host: check.Host}).Hostname())] = true
		}
	}
}

// profileAnswering returns the profile whose own name or wildcard matches a DNS name.
func (c *hostCompiler) profileAnswering(name dnswire.Name) (routing.ProfileName, bool) {
	if c.out.zoneOf(name) == nil {
		return "", false
	}
	profile := c.profileName(c.out.hostIndex.source(hostText(name)) + ".")
	at, found := c.profiles.byName[profile]
	return profile, found && !c.profiles.origins[at].node
}

// indexAliases adds the hostnames with dns: cname.
func (c *hostCompiler) indexAliases() {
	for _, h := range c.zones.hostnames {
		switch own, answered := c.profileAnswering(h.name); {
		case !answered && h.doc.DNS != "zone" && h.profile != "":
			wildcards := c.out.hostIndex.suffixes
			if c.out.zoneOf(h.name) != nil {
				wildcards = c.out.hostIndex.dnsWildcards
			}
			c.out.assign(hostText(h.name), hostOwner{routing.ProfileID(c.profiles.byName[h.profile]), HostDeclared}, wildcards)
		case answered && h.doc.Profile != "" && c.profileName(h.doc.Profile) != own:
			c.r.Fail(h.at.Key("profile"), "%s is already answered by profile %s; remove this key or that profile", yamldoc.Quote(h.doc.Name), yamldoc.Quote(string(own)))
		}
	}
}

// indexCNAMEs adds the static CNAME records that lead to a profile. The generated names of
// locations and nodes stand for the gateway profile.
func (c *hostCompiler) indexCNAMEs() {
	x, targets := &c.out.hostIndex, map[string]string{}
	for i := range c.out.Zones {
		for j := range c.out.Zones[i].Records {
			if r := &c.out.Zones[i].Records[j]; r.Type == dnswire.TypeCNAME {
				target, _ := r.Target()
				targets[hostText(r.Name)] = hostText(target)
			}
		}
	}
	found := map[string]hostOwner{}
	for host := range targets {
		for name, hops := host, 0; name != "" && hops <= maxAliasChain; name, hops = targets[x.source(name)], hops+1 {
			if o := x.find(name); o.match == HostDeclared {
				found[host] = o
				break
			}
		}
	}
	for host, o := range found {
		if c.isDerived(o.profile) {
			o.profile = x.fallback.profile
		}
		c.out.assign(host, o, x.dnsWildcards)
	}
}

func (c *compiler) isDerived(id routing.ProfileID) bool {
	return c.out.Derived[c.out.Plan.Profiles[id].Name]
}

// indexAPIHosts assigns the hosts that only APIs mention, and warns about them.
func (c *hostCompiler) indexAPIHosts() {
	x, candidates := &c.out.hostIndex, c.inferProfiles()
	for i := range c.out.APIs {
		for _, host := range c.out.APIs[i].Hosts {
			parent, wildcard := strings.CutPrefix(host, "*.")
			switch profiles, undeclared := candidates[host]; {
			case !undeclared:
				// The API also serves the names that other records hide from a DNS wildcard.
				if wildcard && c.out.zoneOf(dnswire.Name(host+".")) != nil {
					x.suffixes[parent] = hostOwner{x.find(host).profile, HostInferred}
				}
			case len(profiles) == 1:
				c.out.assign(host, hostOwner{profiles[0], HostInferred}, x.suffixes)
			case len(profiles) > 1:
				c.out.assign(host, x.fallback, x.suffixes)
			}
		}
	}
	if len(candidates) > 0 && !c.r.Failed() { // an error may be the reason for a missing name
		c.warnOfUndeclaredHosts(candidates)
	}
}

// inferProfiles returns the possible profiles of each API host that has none yet. An API with
// hosts of known profiles passes those on to its other hosts, and from there to further APIs.
// Two profiles are enough to make a host ambiguous, so no more are listed.
func (c *hostCompiler) inferProfiles() map[string][]routing.ProfileID {
	out, listedBy := map[string][]routing.ProfileID{}, map[string][]int{}
	ofAPI := map[int][]routing.ProfileID{}
	for i := range c.out.APIs {
		for _, host := range c.out.APIs[i].Hosts {
			if id, match := c.out.ProfileOf(host); match != HostDeclared {
				out[host], listedBy[host] = nil, append(listedBy[host], i)
			} else if !c.isDerived(id) {
				ofAPI[i] = firstTwo(ofAPI[i], id)
			}
		}
	}
	for len(ofAPI) > 0 {
		reached := map[string][]routing.ProfileID{}
		for i, profiles := range ofAPI {
			for _, host := range c.out.APIs[i].Hosts {
				if listedBy[host] != nil {
					reached[host] = firstTwo(reached[host], profiles...)
				}
			}
		}
		ofAPI = map[int][]routing.ProfileID{}
		for host, profiles := range reached {
			for _, i := range listedBy[host] {
				ofAPI[i] = firstTwo(ofAPI[i], profiles...)
			}
			out[host], listedBy[host] = profiles, nil
		}
	}
	return out
}

// firstTwo returns the two lowest distinct IDs.
func firstTwo(ids []routing.ProfileID, more ...routing.ProfileID) []routing.ProfileID {
	ids = slices.Concat(ids, more)
	slices.Sort(ids)
	ids = slices.Compact(ids)
	return ids[:min(2, len(ids))]
}

// warnOfUndeclaredHosts reports each host once if it has no DNS name or its profile is ambiguous.
func (c *hostCompiler) warnOfUndeclaredHosts(candidates map[string][]routing.ProfileID) {
	resolves := c.resolvableHosts()
	for i := range c.out.APIs {
		for j, host := range c.out.APIs[i].Hosts {
			profiles, undeclared := candidates[host]
			p := yamldoc.Top("apis").Item(i).Key("hosts").Item(j)
			delete(candidates, host)
			problem, fix := "is not in a served zone or under hostnames", "list it under hostnames with its profile"
			if zone := c.out.zoneOf(dnswire.Name(host + ".")); zone != nil {
				problem, fix = "has no address in its zone", "add a profile of that name"
				if hostText(zone.Origin) != host {
					fix += ", or a CNAME record that points to one"
				}
			}
			switch {
			case !undeclared:
			case len(profiles) > 1:
				c.r.Warn(p, "%s could belong to profile %s or %s%s; %s", yamldoc.Quote(host),
					c.out.Plan.Profiles[profiles[0]].Name, c.out.Plan.Profiles[profiles[1]].Name, c.assumedProfile(host), fix)
			case !resolves(host):
				c.r.Warn(p, "%s has no DNS name here because it %s%s; %s", yamldoc.Quote(host), problem, c.assumedProfile(host),
					fix)
			}
		}
	}
}

func (c *hostCompiler) assumedProfile(host string) string {
	if id, match := c.out.ProfileOf(host); match != HostUnmatched {
		return ", and is treated as a host of profile " + string(c.out.Plan.Profiles[id].Name)
	}
	return ""
}

// resolvableHosts returns a function that reports whether the document gives an address to a
// host, or to any name that a wildcard matches. Delegated names are assumed to have one.
func (c *hostCompiler) resolvableHosts() func(host string) bool {
	x, uses, covering := &c.out.hostIndex, c.out.NameUses(func(dnswire.Name) bool { return true }), map[string]bool{}
	for _, name := range slices.Concat(c.out.Aliases, c.zones.generatedNames()) {
		uses[name] = NameUse{Addresses: true}
	}
	for name, use := range uses {
		for parent := range parentsOf(hostText(name)) {
			covering[parent] = covering[parent] || use.Addresses
		}
	}
	return func(host string) bool {
		parent, wildcard := strings.CutPrefix(host, "*.")
		return wildcard && covering[parent] || uses[dnswire.Name(x.source(host)+".")].Addresses ||
			slices.Contains(uses[dnswire.Name(x.encloser(host)+".")].types, dnswire.TypeNS) ||
			strings.HasSuffix(host, ".node."+hostText(c.zone)) // nodes register later
	}
}

// checkTargetLoops reports targets that are names of profiles. They could
// form a loop, so the user should nest the profile instead.
func (c *hostCompiler) checkTargetLoops() {
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		for j := range profile.Endpoints {
			target := &profile.Endpoints[j].Target
			if target.Kind != routing.TargetName {
				continue
			}
			if name, own := c.profileAnswering(dnswire.Name(target.Name)); own {
				c.r.Fail(c.profiles.origins[i].at.Key("endpoints").Item(j).Key("target"), "%s is a profile in this zone; nest it with \"profile: %s\" instead of using target",
					yamldoc.Quote(target.Name), name)
			}
		}
	}
}

// checkGatewayLoops reports gateway host names that are names of this service, which
// would create a loop.
func (c *hostCompiler) checkGatewayLoops() {
	own := map[dnswire.Name]bool{}
	for _, h := range c.zones.hostnames {
		own[h.name] = true
	}
	for i := range c.out.Gateways {
		for _, host := range c.out.Gateways[i].Hosts {
			if _, isProfile := c.profileAnswering(host); c.locations.gatewayPaths[i] != nil && (isProfile || own[host]) {
				c.r.Fail(c.locations.gatewayPaths[i].Key("addresses"), "%s is a name of this service, which would cause a loop; use the host name of the gateway or its load balancer", yamldoc.Quote(string(host)))
			}
		}
	}
}
