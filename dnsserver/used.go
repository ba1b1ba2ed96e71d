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
	for _, s := range v.tree.static {
		if s.used.Load() && s.used.Swap(false) {
			record(s.first.Name, s.first.Type)
		}
	}
}

// staticSet is a set of static records.
type staticSet struct {
	*rrset
	first *dnswire.Record
}
