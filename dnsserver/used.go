package dnsserver

import (
	"sync/atomic"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// markUsed sets a flag. It reads first, so that workers do not contend for it.
func markUsed(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

// TakeUsed reports the profiles and static record sets that have answered client
// queries since the last call, across all Views of this plan.
func (v *View) TakeUsed(profile func(routing.ProfileName), record func(name dnswire.Name, rrtype uint16)) {
	for id := range v.used {
		if v.used[id].Load() && v.used[id].Swap(false) {
			profile(v.plan().Profiles[id].Name)
		}
	}
	var wire []byte
	for i := range v.content.Zones {
		for j := range v.content.Zones[i].Records {
			r := &v.content.Zones[i].Records[j]
			wire = r.Name.AppendWire(wire[:0])
			if n := v.tree.names[string(wire)]; n != nil {
				if s := n.set(r.Type); s != nil && s.used.Load() && s.used.Swap(false) {
					record(r.Name, r.Type)
				}
			}
		}
	}
}
