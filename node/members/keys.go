package members

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
)

// keyOrder has a node list its gossip keys, or change them first.
type keyOrder struct {
	Do          string `json:"do,omitempty"` // add, use, remove; empty: only list
	Key         []byte `json:"key,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
}

// callKeys has a node list or change its gossip keys.
const callKeys = "keys"

// keysAsked changes and lists the gossip keys of this node, the one in use
// first.
func (m *Members) keysAsked(_ context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
	var o keyOrder
	if err := json.Unmarshal(body, &o); err != nil {
		return nil, fmt.Errorf("reading an order: %w", err)
	}
	if m.Cluster.Load() == nil {
		return nil, cluster.ErrStopped
	}
	ring := m.Cluster.Load().Keys()
	var err error
	switch o.Do {
	case "add":
		_, err = ring.AddKey(o.Key)
	case "use":
		err = ring.UseKey(o.Fingerprint)
	case "remove":
		err = ring.RemoveKey(o.Fingerprint)
	}
	if err != nil {
		return nil, err
	}
	if o.Do != "" {
		m.Journal.Event("gossip_key", "cluster", "gossip key %s: %s, asked for by node %s", cmp.Or(o.Fingerprint, "new"), o.Do, m.NameOf(from))
	}
	return json.Marshal(ring.Fingerprints())
}

// keyTime is how long one node may take to change its keys.
const keyTime = 3 * time.Second

// keysOf has every registered node carry out an order and list its keys. failed
// has the errors of nodes that did not.
func (m *Members) keysOf(ctx context.Context, o keyOrder) (held map[string][]string, failed map[string]error) {
	body, err := json.Marshal(o)
	if err != nil {
		return nil, map[string]error{m.Config.Name: err}
	}
	// A node with the wrong key looks dead to gossip, but can still be reached over streams.
	return askEach[[]string](ctx, m, m.Registered(), callKeys, body, keyTime, m.keysAsked)
}

// KeyUse lists which nodes have which gossip key.
func (m *Members) KeyUse(ctx context.Context) []api.KeyUse {
	held, failed := m.keysOf(ctx, keyOrder{})
	uses := map[string]*api.KeyUse{}
	for name, keys := range held {
		for i, k := range keys {
			u := uses[k]
			if u == nil {
				u = &api.KeyUse{Fingerprint: k}
				uses[k] = u
			}
			u.Nodes = append(u.Nodes, name)
			if i == 0 {
				u.Using = append(u.Using, name)
			}
		}
	}
	var out []api.KeyUse
	for _, u := range uses {
		for name := range held {
			if !slices.Contains(u.Nodes, name) {
				u.Lacking = append(u.Lacking, name)
			}
		}
		u.Unknown = slices.Sorted(maps.Keys(failed))
		slices.Sort(u.Nodes)
		slices.Sort(u.Using)
		slices.Sort(u.Lacking)
		out = append(out, *u)
	}
	slices.SortFunc(out, func(a, b api.KeyUse) int { return cmp.Compare(a.Fingerprint, b.Fingerprint) })
	return out
}

// gossipKeyBytes is the length of gossip keys made here.
const gossipKeyBytes = 32

// ChangeKeys changes the gossip keys of all nodes. A step is taken only after
// every registered node has completed the one before.
func (m *Members) ChangeKeys(ctx context.Context, o api.KeyOrder, t api.Terms) (api.Change, error) {
	out := api.Change{
		Kind: "cluster", Object: "cluster/keys", Value: o.Do, At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: m.Config.Name, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	if !m.Clustered() {
		return out, api.Errorf(api.Conflict, "this node has no cluster block: it has no gossip keys")
	}
	if m.Cluster.Load() == nil {
		return out, api.Errorf(api.Unavailable, "gossip keys not changed: this node has no contact to its cluster: see meridian status")
	}
	if t.DryRun {
		return out, nil
	}
	notes, err := m.changeKeys(ctx, o)
	out.Notes = notes
	return out, err
}

func (m *Members) changeKeys(ctx context.Context, o api.KeyOrder) (notes []string, err error) {
	key := o.Key
	if len(key) == 0 && (o.Do == "add" || o.Do == "rotate") {
		key = make([]byte, gossipKeyBytes)
		_, _ = rand.Read(key) // never fails
	}
	switch o.Do {
	case "add":
		return m.addKey(ctx, key)
	case "use", "remove":
		return nil, m.stepKeys(ctx, keyOrder{Do: o.Do, Fingerprint: o.Fingerprint})
	}
	old := m.Cluster.Load().Keys().Fingerprints()[0]
	if notes, err = m.addKey(ctx, key); err != nil {
		return notes, err
	}
	if err := m.stepKeys(ctx, keyOrder{Do: "use", Fingerprint: cluster.Fingerprint(key)}); err != nil {
		return notes, err
	}
	return notes, m.stepKeys(ctx, keyOrder{Do: "remove", Fingerprint: old})
}

func (m *Members) addKey(ctx context.Context, key []byte) (notes []string, err error) {
	if err := m.stepKeys(ctx, keyOrder{Do: "add", Key: key, Fingerprint: cluster.Fingerprint(key)}); err != nil {
		return nil, err
	}
	return []string{fmt.Sprintf("key %s: put it into the key file of every node, first line once it is used: %x", cluster.Fingerprint(key), key)}, nil
}

// stepKeys has every registered node take one step. Before a key is used, every
// node must have it; before one is removed, no node may use it.
func (m *Members) stepKeys(ctx context.Context, o keyOrder) error {
	held, failed := m.keysOf(ctx, keyOrder{})
	if len(failed) > 0 {
		return api.Errorf(api.Conflict, "gossip key not changed: %s: bring these nodes back, or have them forgotten, first", spellFailed(failed))
	}
	for name, keys := range held {
		switch at := slices.Index(keys, o.Fingerprint); {
		case o.Do == "use" && at < 0:
			return api.Errorf(api.Conflict, "gossip key %s not used: node %s does not have it", o.Fingerprint, name)
		case o.Do == "remove" && at == 0:
			return api.Errorf(api.Conflict, "gossip key %s not removed: node %s uses it", o.Fingerprint, name)
		}
	}
	if _, failed = m.keysOf(ctx, o); len(failed) > 0 {
		return api.Errorf(api.Unavailable, "gossip key %s: %s did not follow: %s", o.Fingerprint, o.Do, spellFailed(failed))
	}
	return nil
}

func spellFailed(failed map[string]error) string {
	var parts []string
	for name, why := range failed {
		parts = append(parts, fmt.Sprintf("node %s (%s)", name, why))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
