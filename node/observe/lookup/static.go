package lookup

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/state/snapshot"
)

// staticNames returns the data of the endpoint and probe host names that are static records of the
// plan's zones. A resolver could only get it from this cluster, later or not at all.
func staticNames(l *snapshot.Live) map[dnswire.Name]*resolver.Local {
	names := slices.AppendSeq(l.ResolvedNames(), maps.Keys(l.Index.Unprobed))
	for i := range l.Service.Monitors {
		if m := &l.Service.Monitors[i]; !m.Addr.IsValid() {
			if name, err := dnswire.ParseHostName(m.Host); err == nil {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	out := map[dnswire.Name]*resolver.Local{}
	for _, name := range slices.Compact(names) {
		if data := staticData(l, name); data != nil {
			out[name] = data
		}
	}
	return out
}

// staticData follows a name through the plan's zones, to addresses or to a name outside them. It
// returns nil if the name is not in those zones, or leads to a profile, a delegation or nothing.
func staticData(l *snapshot.Live, name dnswire.Name) *resolver.Local {
	data := &resolver.Local{TTL: dnswire.MaxTTL * time.Second}
	for range resolver.MaxAliases {
		if !l.InOwnZone(name) {
			break
		}
		data.Alias = ""
		if !readRecords(l.View, name, data) {
			return nil
		}
		if len(data.Addrs) > 0 {
			data.Alias = ""
			return data
		}
		name = data.Alias
	}
	if data.Alias == "" || l.InOwnZone(data.Alias) {
		return nil
	}
	return data
}

// readRecords adds the addresses and the last alias of a name to data. It returns false if there
// are none, or if they come from a profile.
func readRecords(v *dnsserver.View, name dnswire.Name, data *resolver.Local) bool {
	for _, rrtype := range []uint16{dnswire.TypeA, dnswire.TypeAAAA} {
		reply, err := v.Ask(dnsserver.Question{Name: name, Type: rrtype, Resolver: netip.IPv6Loopback()})
		if err != nil || reply.Decided {
			return false
		}
		for _, r := range reply.Answers {
			data.TTL = min(data.TTL, time.Duration(r.TTL)*time.Second)
			if a, err := netip.ParseAddr(r.Data); err == nil {
				data.Addrs = append(data.Addrs, a)
			} else {
				data.Alias, _ = dnswire.ParseName(r.Data) // a name from the plan's own zone always parses
			}
		}
	}
	return len(data.Addrs) > 0 || data.Alias != ""
}
