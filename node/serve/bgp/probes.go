package bgp

import (
	"fmt"
	"net/netip"
	"slices"

	"meridian/healthprobe"
	"meridian/node/base/members"
)

// ProbeAddress returns where to connect in order to check an address.
//
// That is normally the address itself, because a backup that receives the probe says so in its
// response. The owner's address in the cluster is used instead if this node is the backup and would
// only reach itself, or if the check is of a kind that could not notice a backup.
func (r *Routes) ProbeAddress(check *healthprobe.Check, a netip.Addr) (netip.Addr, error) {
	isBackup := func(n members.Registration) bool { return slices.Contains(n.Routed, a) && !advertises(&n, a) }
	local := r.backups[a] != nil
	if !local && (check.NoticesBackup() || !slices.ContainsFunc(r.o.Peers.Known(), isBackup)) {
		return a, nil
	}
	owner, found := r.ownerOf(a)
	if own, err := netip.ParseAddrPort(owner.Gossip); found && err == nil && owner.Name != r.o.Node {
		return own.Addr(), nil
	}
	if local {
		return a, fmt.Errorf("this node is the backup for %s, and no other node advertises that address", a)
	}
	return a, nil
}
