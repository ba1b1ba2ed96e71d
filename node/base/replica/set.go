package replica

import (
	"crypto/ed25519"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/random"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
	"meridian/routing"
)

// Options are the parameters of New. All are required, except where noted.
type Options struct {
	Name     string               // of this node
	Location routing.LocationName // of this node
	Label    string               // of the cluster; empty on a standalone node
	Pinned   bool                 // whether only the nodes under nodeKeys are trusted

	Group   *lifecycle.Group
	State   *statefile.Dir
	Startup *startup.Starter
	Logger  *slog.Logger

	Random random.Source // may be nil
}

// SoloLabel is the cluster label with which a standalone node signs its records.
const SoloLabel = "meridian"

// Set holds the tables of one node, and the identity with which it signs records.
type Set struct {
	o          Options
	self       *cluster.Identity
	tables     []*AnyTable             // in order of declaration; fixed once the node has started
	network    atomic.Pointer[network] // nil until Bind
	incomplete atomic.Bool             // see Complete

	restoredAt atomic.Pointer[time.Time] // nil unless restoredFile exists

	boot       atomic.Uint64 // major version of own records; greater than in any known earlier run
	minor      atomic.Uint64
	bootRaises bootRaises

	identityIsNew bool
	discarded     atomic.Bool // see DiscardIdentity

	trustMu sync.Mutex       // serializes changes of trust
	listed  []cluster.NodeID // contents of pinsFile; nil if it has to be written
	trust   atomic.Pointer[trust]
	former  *Table[formerNode]
	loading atomic.Bool // a table is being read from disk

	history
}

// network reaches the other nodes.
type network struct {
	cluster *cluster.Cluster
	others  func() []intent.Node
}

// peer is another registered node with its gossip state.
type peer struct {
	intent.Node
	id     cluster.NodeID
	gossip cluster.Member
}

// New loads this node's identity. Tables must be declared before the node starts.
func New(o Options) (*Set, error) {
	s := &Set{o: o}
	s.boot.Store(uint64(o.Group.Started().UnixNano()))
	s.incomplete.Store(o.State.Exists(incompleteFile))
	if err := s.loadIdentity(); err != nil {
		return nil, err
	}
	s.loadRestored()
	s.loadTrust()
	o.Group.OnStop("replicated records", s.finalSave)
	return s, nil
}

// Start starts the background tasks.
func (s *Set) Start() {
	s.o.Group.Every("saving records", saveRetry, s.maintainStorage)
	s.o.Group.Go(s.keepCatchingUp)
}

// ID returns the ID of this node.
func (s *Set) ID() cluster.NodeID { return s.self.ID() }

// PublicKey returns the key of this node.
func (s *Set) PublicKey() ed25519.PublicKey { return s.self.Public() }

// Standalone reports whether this node runs without a cluster.
func (s *Set) Standalone() bool { return s.o.Label == "" }

// Tables returns all declared tables.
func (s *Set) Tables() []*AnyTable { return slices.Clone(s.tables) }

// table returns the table of a kind, or nil if there is none.
func (s *Set) table(kind cluster.Kind) *AnyTable {
	if i := slices.IndexFunc(s.tables, func(t *AnyTable) bool { return t.Kind == kind }); i >= 0 {
		return s.tables[i]
	}
	return nil
}

// Register registers the methods that other nodes call.
func (s *Set) Register(r rpc.Registry) {
	methodPush.Handle(r, s.handlePush)
	methodComplete.Handle(r, s.handleComplete)
}

// Bind creates a transport that replicates all tables, and uses it from then on. others
// lists the other registered nodes.
func (s *Set) Bind(o cluster.Options, others func() []intent.Node) (*cluster.Cluster, error) {
	o.Label, o.Identity, o.States = s.o.Label, s.self, map[cluster.Kind]cluster.State{}
	o.Changed = func(kind cluster.Kind) { s.table(kind).changed() }
	for _, t := range s.tables {
		o.States[t.Kind] = t.ledger
		if s.o.Pinned && (t.spec.Records.Timed || t.Renewable) { // anyone with the gossip key could forge their ages
			o.StreamOnly = append(o.StreamOnly, t.Kind)
		}
		if t.Renewable {
			o.Renewable = append(o.Renewable, t.Kind)
		}
		if t.Large || s.o.Pinned && !t.DropWithAuthor {
			o.Fetched = append(o.Fetched, t.Kind)
		}
	}
	c, err := cluster.New(o)
	if err == nil {
		s.network.Store(&network{c, others})
	}
	return c, err
}

// peers lists the other registered nodes. It is empty without a transport.
func (s *Set) peers() (out []peer) {
	n := s.network.Load()
	if n == nil {
		return nil
	}
	gossip := map[cluster.NodeID]cluster.Member{}
	for _, m := range n.cluster.Members() {
		gossip[m.ID] = m
	}
	for _, node := range n.others() {
		id := cluster.NodeID(node.ID)
		out = append(out, peer{node, id, gossip[id]})
	}
	return out
}
