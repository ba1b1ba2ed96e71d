package configs

import (
	"slices"
	"strings"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// indexAPIHosts assigns the hosts that only APIs mention, and warns about them.
func (c *compiler) indexAPIHosts() {
	x, candidates := &c.out.hostIndex, c.inferProfiles()
	for i := range c.out.APIs {
		for _, host := range c.out.APIs[i].Hosts {
			parent, wildcard := strings.CutPrefix(host, "*.")
			switch profiles, undeclared := candidates[host]; {
			case !undeclared:
				// The API also serves the names that other records hide from a DNS wildcard.
				if wildcard && c.zoneOf(dnswire.Name(host+".")) != nil {
					x.suffixes[parent] = hostOwner{x.find(host).profile, HostInferred}
				}
			case len(profiles) == 1:
				c.out.assign(host, hostOwner{profiles[0], HostInferred}, x.suffixes)
			case len(profiles) > 1:
				c.out.assign(host, x.fallback, x.suffixes)
			}
		}
	}
	if len(candidates) > 0 && !c.r.problems.Fatal() { // an error may be the reason for a missing name
		c.warnOfUndeclaredHosts(candidates)
	}
}

// inferProfiles returns the possible profiles of each API host that has none yet. An API with
// hosts of known profiles passes those on to its other hosts, and from there to further APIs.
// Two profiles are enough to make a host ambiguous, so no more are listed.
func (c *compiler) inferProfiles() map[string][]routing.ProfileID {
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
func (c *compiler) warnOfUndeclaredHosts(candidates map[string][]routing.ProfileID) {
	resolves := c.resolvableHosts()
	for i := range c.out.APIs {
		for j, host := range c.out.APIs[i].Hosts {
			profiles, undeclared := candidates[host]
			p := top("apis").item(i).key("hosts").item(j)
			delete(candidates, host)
			problem, fix := "is not in a served zone or under hostnames", "list it under hostnames with its profile"
			if zone := c.zoneOf(dnswire.Name(host + ".")); zone != nil {
				problem, fix = "has no address in its zone", "add a profile of that name"
				if hostText(zone.Origin) != host {
					fix += ", or a CNAME record that points to one"
				}
			}
			switch {
			case !undeclared:
			case len(profiles) > 1:
				c.r.warn(p, "%s could belong to profile %s or %s%s; %s", quote(host),
					c.out.Plan.Profiles[profiles[0]].Name, c.out.Plan.Profiles[profiles[1]].Name, c.assumedProfile(host), fix)
			case !resolves(host):
				c.r.warn(p, "%s has no DNS name here because it %s%s; %s", quote(host), problem, c.assumedProfile(host), fix)
			}
		}
	}
}

func (c *compiler) assumedProfile(host string) string {
	if id, match := c.out.ProfileOf(host); match != HostUnmatched {
		return ", and is treated as a host of profile " + string(c.out.Plan.Profiles[id].Name)
	}
	return ""
}

// resolvableHosts returns a function that reports whether the document gives an address to a
// host, or to any name that a wildcard matches. Delegated names are assumed to have one.
func (c *compiler) resolvableHosts() func(host string) bool {
	x, uses, covering := &c.out.hostIndex, c.out.nameUses(func(dnswire.Name) bool { return true }), map[string]bool{}
	for _, name := range slices.Concat(c.out.Aliases, c.generatedNames()) {
		uses[name] = nameUse{addresses: true}
	}
	for name, use := range uses {
		for parent := range parentsOf(hostText(name)) {
			covering[parent] = covering[parent] || use.addresses
		}
	}
	return func(host string) bool {
		parent, wildcard := strings.CutPrefix(host, "*.")
		return wildcard && covering[parent] || uses[dnswire.Name(x.source(host)+".")].addresses ||
			slices.Contains(uses[dnswire.Name(x.encloser(host)+".")].types, dnswire.TypeNS) ||
			strings.HasSuffix(host, ".node."+hostText(c.zone)) // nodes register later
	}
}
