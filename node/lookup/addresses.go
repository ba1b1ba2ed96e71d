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

// addressBlob is the state file with the addresses of flattened names.
const addressBlob = "addresses"

// loadAddresses uses the addresses of flattened names from the last run until
// they are looked up again: a failed resolver must not empty an answer.
func (na *Names) loadAddresses() {
	var kept map[dnswire.Name][]netip.Addr
	if !na.Restore(addressBlob, "flattened names have no addresses until they are looked up", base.Into(&kept)) {
		return
	}
	na.current.Do(func(p *current.Publisher) {
		for name, addrs := range kept {
			p.Addresses[name] = resolver.Answer{Addrs: addrs, Stale: true}
		}
	})
}

// keepAddresses writes the addresses to disk periodically, and at the end.
func (na *Names) keepAddresses() {
	na.OnStop("last addresses on disk", func(context.Context) error { return na.saveAddresses() })
	na.Every("addresses on disk", base.SaveEvery, func() {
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
	if err := na.Save(addressBlob, kept); err != nil {
		return fmt.Errorf("saving addresses: %w", err)
	}
	na.saved = kept
	return nil
}
