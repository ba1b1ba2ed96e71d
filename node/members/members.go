package members

import (
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/storage/store"
	"meridian/node/base"
	"meridian/node/replica"
)

// Members holds which nodes there are, how they are reached, and the records
// that this node shares with them.
type Members struct {
	*base.Base
	Replicas  *replica.Set
	Cluster   atomic.Pointer[cluster.Cluster] // nil: there is no cluster, or its address is not bound yet
	Apart     bool                            // this node has lost its identity, and does not take part in the cluster
	Departing atomic.Bool                     // this node is leaving

	// Describe adds the data of other parts to this node's registration.
	Describe func(*intent.Node)
	// ForgetAfter returns how long this node may be unreachable before the others forget
	// it; 0: for ever.
	ForgetAfter func() time.Duration

	handlers  map[string]cluster.Handler // by method
	savers    map[cluster.Kind]*store.Saver
	listed    atomic.Pointer[[]cluster.NodeID] // nodes that the plan on disk lists under nodeKeys
	clock     intent.Clock                     // guarded by ticking
	ticking   sync.Mutex
	Reporting sync.Mutex // held to write a report or the registration
}

// SoloLabel signs the records of a node without a cluster.
const SoloLabel = "meridian"

// New reads this node's identity, and the shared records that it stored in its
// last run.
func New(b *base.Base) (*Members, error) {
	m := &Members{Base: b, handlers: map[string]cluster.Handler{}}
	m.Handle(callKeys, m.keysAsked)
	self, err := m.identity()
	if err != nil {
		return nil, err
	}
	label, pinned := SoloLabel, false
	if c := b.Config.Cluster; c != nil {
		label, pinned = c.Label, c.Pinned
	}
	r := replica.New(label, self, uint64(b.Started.UnixNano()), pinned)
	m.Replicas = r
	m.restoreListed()
	m.savers = map[cluster.Kind]*store.Saver{}
	for _, l := range []struct {
		kind cluster.Kind
		blob string
		take func([]byte, time.Duration) error
		give func() []byte
	}{
		{replica.KindIntent, replica.IntentBlob, r.Orders.Import, r.Orders.Export},
		{replica.KindRegistry, replica.RegistryBlob, r.Registry.Import, r.Registry.Export},
		{replica.KindPlan, replica.HeadBlob, r.Plans.Import, r.Plans.Export},
		{replica.KindSecret, replica.SecretBlob, r.Secrets.Import, r.Secrets.Export},
		{replica.KindChallenge, replica.ChallengeBlob, r.Challenges.Import, r.Challenges.Export},
		{replica.KindCertificate, replica.CertificateBlob, r.Certificates.Import, r.Certificates.Export},
		{replica.KindNotice, replica.NoticeBlob, r.Notices.Import, r.Notices.Export},
	} {
		m.savers[l.kind] = &store.Saver{Save: func() error { return b.Disk.Save(l.blob, l.give()) }}
		m.importBlob(l.blob, l.take, l.give)
	}
	for _, h := range r.Held() {
		if h.ID.Node == intent.NodeID(r.Id()) {
			m.clock.Had(h.ID.Time)
		}
	}
	return m, nil
}

// ID returns the ID of this node.
func (m *Members) ID() cluster.NodeID { return m.Replicas.Id() }

// Tables returns this node's copy of the replicated records.
func (m *Members) Tables() *replica.Set { return m.Replicas }

// Transport returns the gossip and stream transport. It is nil on a standalone node
// and until the cluster address is bound.
func (m *Members) Transport() *cluster.Cluster { return m.Cluster.Load() }

// Connected reports whether the transport exists. Other nodes may still be
// unreachable.
func (m *Members) Connected() bool { return m.Cluster.Load() != nil }

// Awareness returns gossip's local health score, which rises when this node misses
// replies. It is 0 if the node is healthy or has no transport.
func (m *Members) Awareness() int {
	if c := m.Cluster.Load(); c != nil {
		return c.Awareness()
	}
	return 0
}

// Leaving reports whether this node is shutting down.
func (m *Members) Leaving() bool { return m.Departing.Load() }

// importBlob loads a state file. A damaged one is replaced at once by its
// previous generation, which may be the only copy until the next save.
func (m *Members) importBlob(name string, take func(data []byte, since time.Duration) error, export func() []byte) {
	without := "it comes back from other nodes; a node without others lost it: restore the data directory from a backup, or give what it held again"
	previous := false
	if m.Restore(name, without, func(g store.Generation) error {
		previous = g.Previous
		return take(g.Data, time.Since(g.SavedAt))
	}) && previous {
		m.Saved(name, m.Disk.Save(name, export()))
	}
}

// Store writes all records of a kind to disk.
func (m *Members) Store(kind cluster.Kind) error {
	err := m.savers[kind].Do()
	if err != nil {
		err = fmt.Errorf("saving %s records: %w", kind, err)
	}
	m.Saved(string(kind), err)
	return err
}

// StoreLater writes them in the background.
func (m *Members) StoreLater(kind cluster.Kind) { m.Spawn(func() { _ = m.Store(kind) }) }

// Broadcast sends records to all reachable nodes in the background.
func (m *Members) Broadcast(kind cluster.Kind, messages ...[]byte) {
	if c := m.Cluster.Load(); c != nil { // else other nodes get them when they are reachable
		for _, message := range messages {
			c.Broadcast(kind, message)
		}
	}
}

// Spread writes one of this node's own records and sends it to all nodes.
func (m *Members) Spread(kind cluster.Kind, key string, value any) {
	body, err := json.Marshal(value)
	if err == nil {
		err = m.Write(kind, key, body)
	}
	if err != nil {
		m.Log.Error("cluster state not updated", "kind", string(kind), "error", err)
	}
}

func (m *Members) Write(kind cluster.Kind, key string, body []byte) (err error) {
	var message []byte
	var earlier bool
	switch r := m.Replicas; kind {
	case replica.KindRow:
		message, earlier, err = replica.WriteOwn(r, r.Rows, key, body)
	case replica.KindReport:
		message, earlier, err = replica.WriteOwn(r, r.Reports, key, body)
	case replica.KindRegistry:
		message, earlier, err = replica.WriteOwn(r, r.Registry, key, body)
	}
	if err == nil {
		m.Broadcast(kind, message)
	}
	if earlier {
		m.Spawn(m.Register) // others may hold the registration with a later version too
	}
	return err
}

// Tick returns the next reading of this node's hybrid logical clock, after
// updating it with the times in all stored orders.
func (m *Members) Tick(now time.Time) intent.Time {
	m.ticking.Lock()
	defer m.ticking.Unlock()
	for _, h := range m.Replicas.Held() {
		m.clock.Met(h.Value, intent.NodeID(m.Replicas.Id()), now)
	}
	return m.clock.Next(now)
}
