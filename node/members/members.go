package members

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/storage/store"
	"meridian/node/replica"
	"meridian/node/support/lifecycle"
	"meridian/node/support/startup"
	"meridian/node/support/statefile"
)

// Options are the parameters of New. All are required, except where noted.
type Options struct {
	Self    intent.Node          // the fixed part of this node's registration; see Describe
	Cluster *configs.NodeCluster // nil on a standalone node

	Group   *lifecycle.Group
	State   *statefile.Dir
	Startup *startup.Starter
	Logger  *slog.Logger
	Event   func(kind, subject, format string, args ...any)
}

// Members is this node's view of the cluster: the registered nodes, the transport that
// reaches them, and the records that it shares with them.
type Members struct {
	o            Options
	tables       *replica.Set
	transport    atomic.Pointer[cluster.Cluster] // nil until Bind has succeeded
	directory    atomic.Pointer[directory]       // see currentDirectory
	identityLost bool                            // the identity file is damaged
	leaving      atomic.Bool                     // MarkLeaving has been called

	handlers map[string]cluster.Handler // by method name
	savers   map[cluster.Kind]*store.Saver
	pins     atomic.Pointer[[]cluster.NodeID] // contents of pinsFile

	describe   atomic.Pointer[func(*intent.Node)] // nil until Join
	registerMu sync.Mutex

	clockMu sync.Mutex
	clock   intent.Clock
}

// SoloLabel is the cluster label with which a standalone node signs its records.
const SoloLabel = "meridian"

// New loads this node's identity and the replicated records that it stored earlier.
func New(o Options) (*Members, error) {
	m := &Members{o: o, handlers: map[string]cluster.Handler{}}
	m.Handle(methodKeys, m.handleKeys)
	self, err := m.loadIdentity()
	if err != nil {
		return nil, err
	}
	label, pinned := SoloLabel, false
	if c := o.Cluster; c != nil {
		label, pinned = c.Label, c.Pinned
	}
	r := replica.New(label, self, uint64(o.Group.Started().UnixNano()), pinned)
	m.tables = r
	m.restorePins()
	m.savers = map[cluster.Kind]*store.Saver{}
	for _, l := range []struct {
		kind   cluster.Kind
		file   string
		load   func([]byte, time.Duration) error
		export func() []byte
	}{
		{replica.KindIntent, replica.OverrideFile, r.Overrides.Import, r.Overrides.Export},
		{replica.KindRegistry, replica.RegistryFile, r.Registry.Import, r.Registry.Export},
		{replica.KindPlan, replica.HeadFile, r.Plans.Import, r.Plans.Export},
		{replica.KindSecret, replica.SecretFile, r.Secrets.Import, r.Secrets.Export},
		{replica.KindSubscription, replica.SubscriptionFile, r.Subscriptions.Import, r.Subscriptions.Export},
		{replica.KindChallenge, replica.ChallengeFile, r.Challenges.Import, r.Challenges.Export},
		{replica.KindCertificate, replica.CertificateFile, r.Certificates.Import, r.Certificates.Export},
		{replica.KindZoneKeys, replica.ZoneKeysFile, r.ZoneKeys.Import, r.ZoneKeys.Export},
		{replica.KindNotice, replica.NoticeFile, r.Notices.Import, r.Notices.Export},
	} {
		m.savers[l.kind] = &store.Saver{Save: func() error { return o.State.Disk().Save(l.file, l.export()) }}
		m.restore(l.file, l.load, l.export)
	}
	for _, h := range r.Held() {
		if h.ID.Node == intent.NodeID(r.ID()) {
			m.clock.Had(h.ID.Time)
		}
	}
	return m, nil
}

// ID returns the ID of this node.
func (m *Members) ID() cluster.NodeID { return m.tables.ID() }

// Tables returns this node's copy of the replicated records.
func (m *Members) Tables() *replica.Set { return m.tables }

// restore loads a state file. If it had to fall back to the previous generation, it
// saves the file again immediately, so that there is more than one good copy.
func (m *Members) restore(name string, load func(data []byte, since time.Duration) error, export func() []byte) {
	consequence := "its contents will be fetched from the other nodes; on a standalone node, restore the data directory from a backup or repeat the lost changes"
	previous := false
	if m.o.State.Restore(name, consequence, func(g store.Generation) error {
		previous = g.Previous
		return load(g.Data, time.Since(g.SavedAt))
	}) && previous {
		m.o.State.LogSaveError(name, m.o.State.Disk().Save(name, export()))
	}
}

// Store saves all records of a kind to disk.
func (m *Members) Store(kind cluster.Kind) error {
	err := m.savers[kind].Do()
	if err != nil {
		err = fmt.Errorf("saving %s records: %w", kind, err)
	}
	m.o.State.LogSaveError(string(kind), err)
	return err
}

// StoreLater calls Store in the background.
func (m *Members) StoreLater(kind cluster.Kind) { m.o.Group.Go(func() { _ = m.Store(kind) }) }

// Broadcast sends records to all reachable nodes in the background.
func (m *Members) Broadcast(kind cluster.Kind, messages ...[]byte) {
	if c := m.transport.Load(); c != nil { // otherwise the other nodes get the records when they next synchronize
		for _, message := range messages {
			c.Broadcast(kind, message)
		}
	}
}

// Write writes one of this node's own records (probe results, report or registration)
// and broadcasts it.
func (m *Members) Write(kind cluster.Kind, key string, body []byte) (err error) {
	var message []byte
	var earlier bool
	switch r := m.tables; kind {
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
		m.o.Group.Go(m.Register) // the other nodes may also hold a registration with a higher version
	}
	return err
}

// Tick returns the next value of this node's hybrid logical clock, after advancing the
// clock past the timestamps of all stored overrides.
func (m *Members) Tick(now time.Time) intent.Time {
	m.clockMu.Lock()
	defer m.clockMu.Unlock()
	for _, h := range m.tables.Held() {
		m.clock.Met(h.Value, intent.NodeID(m.ID()), now)
	}
	return m.clock.Next(now)
}
