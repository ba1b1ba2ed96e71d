package lookup

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/node/base/statefile"
)

// addressesFile is the state file with the addresses of flattened names.
const addressesFile = "addresses"

// loadAddresses restores the addresses of flattened names that the last run saved. They
// are used until the names are looked up again, so that a resolver failure does not
// cause an empty answer.
func (n *Names) loadAddresses() {
	var addrs map[dnswire.Name][]netip.Addr
	if n.opts.State.Restore(addressesFile, "flattened names have no addresses until they are looked up", statefile.JSON(&addrs)) {
		n.opts.Publisher.RestoreAddresses(addrs)
	}
}

// startSaving saves the addresses periodically and when the node stops.
func (n *Names) startSaving() {
	n.opts.Group.OnStop("final save of endpoint addresses", func(context.Context) error { return n.saveAddresses() })
	n.opts.Group.Every("saving endpoint addresses", statefile.SaveInterval, func() {
		if err := n.saveAddresses(); err != nil {
			n.opts.Logger.Warn("endpoint addresses not saved", "error", err)
		}
	})
}

func (n *Names) saveAddresses() error {
	addrs := map[dnswire.Name][]netip.Addr{}
	l := n.opts.Live()
	if l == nil {
		return nil
	}
	for name, a := range l.Addresses {
		addrs[name] = a.Addrs
	}
	if maps.EqualFunc(addrs, n.saved, slices.Equal[[]netip.Addr]) {
		return nil
	}
	if err := n.opts.State.SaveJSON(addressesFile, addrs); err != nil {
		return fmt.Errorf("saving endpoint addresses: %w", err)
	}
	n.saved = addrs
	return nil
}
