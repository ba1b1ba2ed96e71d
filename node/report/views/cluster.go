package views

import (
	"cmp"
	"context"
	"slices"

	"meridian/admin/api"
)

// Cluster returns this node's view of the cluster.
func (vw *Views) Cluster(ctx context.Context) (api.Cluster, error) {
	out := api.Cluster{Enabled: vw.o.Cluster != nil, Node: string(vw.o.Peers.ID()), Name: vw.o.Self.Name}
	if !out.Enabled {
		return out, nil
	}
	out.Label, out.Trust, out.Isolated = vw.o.Cluster.Label, "any", vw.o.Peers.Cluster() == nil || vw.o.Snapshots.Isolated()
	if vw.o.Cluster.Pinned {
		out.Trust = "pinned"
	}
	if vw.o.Peers.Cluster() == nil {
		return out, nil
	}
	out.Awareness = vw.o.Peers.Cluster().Awareness()
	for _, m := range vw.o.Peers.Cluster().Members() {
		if m.Name == "" && !m.State.Live() { // no longer registered, because it was forgotten or removed by a scale-in
			continue
		}
		out.Members = append(out.Members, api.Member{
			ID: string(m.ID), Name: vw.o.Peers.NameOf(m.ID), Address: m.Address, State: string(m.State), Since: m.Since.UTC(), UDP: m.UDP, RTTMs: api.Millis(m.RTT),
		})
	}
	slices.SortFunc(out.Members, func(a, b api.Member) int { return cmp.Compare(a.Name, b.Name) })
	out.Keys = vw.o.Keys.KeyUse(ctx)
	return out, nil
}

// ChangeKeys changes the gossip keys of all nodes.
func (vw *Views) ChangeKeys(ctx context.Context, o api.KeyOrder, t api.ChangeOptions) (api.Change, error) {
	return vw.o.Keys.ChangeKeys(ctx, o, t)
}
