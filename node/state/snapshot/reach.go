package snapshot

import (
	"net/netip"
	"slices"

	"meridian/configs"
	"meridian/routing"
)

// privateNetworks returns the networks of RFC 1918, RFC 6598 and RFC 4193.
func privateNetworks() []netip.Prefix {
	p := netip.MustParsePrefix
	return []netip.Prefix{p("10.0.0.0/8"), p("172.16.0.0/12"), p("192.168.0.0/16"), p("100.64.0.0/10"), p("fc00::/7")}
}

// reach says from where the answers of a profile can be reached.
type reach uint8

const (
	reachUnknown reach = iota // it has no addresses yet
	reachPrivate              // all its addresses are private
	reachPublic               // it has a public address or a host name
)

// reachOf classifies a profile by the addresses in its answers.
func (f *choiceFinder) reachOf(profile routing.ProfileName) reach {
	out, done := f.reach[profile]
	if done {
		return out
	}
	id, _ := f.Structure.ProfileID(profile)
	endpoints := f.Service.Plan.Profiles[id].Endpoints
	for i := 0; i < len(endpoints) && out != reachPublic; i++ {
		switch t := &endpoints[i].Target; t.Kind {
		case routing.TargetName:
			out = reachPublic
		case routing.TargetAddress:
			out = max(out, reachOfAddress(t.Addr))
		case routing.TargetProfile:
			out = max(out, f.reachOf(t.Profile))
		case routing.TargetLocation, routing.TargetGateway:
			out = max(out, reachOfGateways(f.Service.Gateways, t.Location))
		}
	}
	f.reach[profile] = out
	return out
}

func reachOfGateways(gateways []configs.Gateway, location routing.LocationName) (out reach) {
	for i := range gateways {
		if g := &gateways[i]; g.Location == location {
			if len(g.Hosts) > 0 {
				return reachPublic
			}
			for _, a := range g.Addrs {
				out = max(out, reachOfAddress(a))
			}
		}
	}
	return out
}

func reachOfAddress(a netip.Addr) reach {
	if slices.ContainsFunc(privateNetworks(), func(p netip.Prefix) bool { return p.Contains(a) }) {
		return reachPrivate
	}
	return reachPublic
}
