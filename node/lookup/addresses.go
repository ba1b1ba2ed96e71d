package lookup

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base"
	"meridian/node/current"
)

// addressesFile is the state file with the addresses of flattened names.
const addressesFile = "addresses"

// loadAddresses restores the addresses of flattened names that the last run saved. They
// are used until the names are looked up again, so that a resolver failure does not
// cause an empty answer.
func (na *Names) loadAddresses() {
	var kept map[dnswire.Name][]netip.Addr
	if !na.Restore(addressesFile, "flattened names have no addresses until they are looked up", base.Into(&kept)) {
		return
	}
	na.current.Do(func(p *current.Publisher) {
		for name, addrs := range kept {
			p.Addresses[name] = resolver.Answer{Addrs: addrs, Stale: true}
		}
	})
}

// startSaving saves the addresses periodically and when the node stops.
func (na *Names) startSaving() {
	na.OnStop("final save of endpoint addresses", func(context.Context) error { return na.saveAddresses() })
	na.Every("saving endpoint addresses", base.SaveEvery, func() {
		if err := na.saveAddresses(); err != nil {
			na.Log.Warn("endpoint addresses not saved", "error", err)
		}
	})
}

func (na *Names) saveAddresses() error {
	kept := map[dnswire.Name][]netip.Addr{}
	l := na.current.Load()
	if l == nil {
		return nil
	}
	for name, a := range l.Addresses {
		kept[name] = a.Addrs
	}
	if maps.EqualFunc(kept, na.saved, slices.Equal[[]netip.Addr]) {
		return nil
	}
	if err := na.Save(addressesFile, kept); err != nil {
		return fmt.Errorf("saving endpoint addresses: %w", err)
	}
	na.saved = kept
	return nil
}
