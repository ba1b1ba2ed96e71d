package configs

import (
	"iter"
	"slices"
	"strings"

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

	existing map[string]bool                // the names in the served zones, including empty non-terminals
	below    map[string][]routing.ProfileID // the profiles that have a host below each name
}

// ProfileOf returns the profile that a host name belongs to. It does not allocate if the name is
// in lower case.
func (s *Service) ProfileOf(host string) (routing.ProfileID, HostMatch) {
	o := s.hostIndex.find(strings.ToLower(strings.TrimSuffix(host, ".")))
	return o.profile, o.match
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

// indexHosts assigns the host names to their profiles, in order of precedence.
func (c *compiler) indexHosts() {
	c.out.Hosts = map[string]routing.ProfileID{}
	c.out.hostIndex = hostIndex{
		exact: map[string]hostOwner{}, dnsWildcards: map[string]hostOwner{}, suffixes: map[string]hostOwner{},
		existing: c.existingNames(), below: map[string][]routing.ProfileID{},
	}
	x := &c.out.hostIndex
	if gateway, exists := c.byName[c.gatewayName()]; exists {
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

func (c *compiler) existingNames() map[string]bool {
	size := len(c.out.Plan.Profiles)
	for i := range c.out.Zones {
		size += len(c.out.Zones[i].Records)
	}
	out := make(map[string]bool, size)
	for i := range c.out.Zones {
		out[hostText(c.out.Zones[i].Origin)] = true
	}
	add := func(name dnswire.Name) {
		for ; !out[hostText(name)] && c.zoneOf(name) != nil; name = name.Parent() {
			out[hostText(name)] = true
		}
	}
	for _, name := range c.generatedNames() {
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

// profileAnswering returns the profile whose own name or wildcard matches a DNS name.
func (c *compiler) profileAnswering(name dnswire.Name) (routing.ProfileName, bool) {
	if c.zoneOf(name) == nil {
		return "", false
	}
	profile := c.profileName(c.out.hostIndex.source(hostText(name)) + ".")
	at, found := c.byName[profile]
	return profile, found && !c.origins[at].node
}

// indexAliases adds the hostnames with dns: cname.
func (c *compiler) indexAliases() {
	for _, h := range c.hostnames {
		switch own, answered := c.profileAnswering(h.name); {
		case !answered && h.doc.DNS != "zone" && h.profile != "":
			wildcards := c.out.hostIndex.suffixes
			if c.zoneOf(h.name) != nil {
				wildcards = c.out.hostIndex.dnsWildcards
			}
			c.out.assign(hostText(h.name), hostOwner{routing.ProfileID(c.byName[h.profile]), HostDeclared}, wildcards)
		case answered && h.doc.Profile != "" && c.profileName(h.doc.Profile) != own:
			c.r.fail(h.at.key("profile"), "%s is already answered by profile %s; remove this key or that profile", quote(h.doc.Name), quote(string(own)))
		}
	}
}

// indexCNAMEs adds the static CNAME records that lead to a profile. The generated names of
// locations and nodes stand for the gateway profile.
func (c *compiler) indexCNAMEs() {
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
