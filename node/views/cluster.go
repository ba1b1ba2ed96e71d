package views

import (
	"cmp"
	"context"
	"slices"

	"meridian/admin/api"
)

// Cluster returns this node's view of the cluster.
func (vw *Views) Cluster(ctx context.Context) (api.Cluster, error) {
	c := vw.Config
	out := api.Cluster{Enabled: vw.Clustered(), Node: string(vw.Members.Replicas.Id()), Name: c.Name}
	if !out.Enabled {
		return out, nil
	}
	out.Label, out.Trust, out.Isolated = c.Cluster.Label, trustOf(c.Cluster.Pinned), vw.Members.Cluster.Load() == nil || vw.Current.AloneNow.Load()
	if vw.Members.Cluster.Load() == nil {
		return out, nil
	}
	out.Awareness = vw.Members.Cluster.Load().Awareness()
	for _, m := range vw.Members.Cluster.Load().Members() {
		if m.Name == "" && !m.State.Live() { // no longer registered, because it was forgotten or removed by a scale-in
			continue
		}
		out.Members = append(out.Members, api.Member{
			ID: string(m.ID), Name: vw.Members.NameOf(m.ID), Address: m.Address, State: string(m.State), Since: m.Since.UTC(), UDP: m.UDP, RTTMs: api.Millis(m.RTT),
		})
	}
	slices.SortFunc(out.Members, func(a, b api.Member) int { return cmp.Compare(a.Name, b.Name) })
	out.Keys = vw.Members.KeyUse(ctx)
	return out, nil
}

func trustOf(pinned bool) string {
	if pinned {
		return "pinned"
	}
	return "any"
}

// ChangeKeys changes the gossip keys of all nodes.
func (vw *Views) ChangeKeys(ctx context.Context, o api.KeyOrder, t api.Terms) (api.Change, error) {
	return vw.Members.ChangeKeys(ctx, o, t)
}
