package replica

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/secret"
)

// Limits that the parsers of records share.
const (
	// MaxVersion limits a version number, so that a higher one always exists.
	MaxVersion = 1<<63 - 1
	// MaxAhead limits how far in the future a timestamp may be, for the same reason. It is
	// far more than any real clock error.
	MaxAhead = 100 * 365 * 24 * time.Hour
	// MaxNodes is the maximum number of nodes in a cluster.
	MaxNodes = 512
	// StaleLifetime is how long the records about a node are retained if it stops renewing them.
	StaleLifetime = 24 * time.Hour
)

// Spec declares a kind of record.
type Spec[V any] struct {
	// Records has the kind, the parser, the merge rule and the limits. Declare sets its
	// Trusted and Retired.
	Records cluster.RecordType[V]
	Policy  Policy
	// Describe describes a record to an operator. If it is nil, the kind and the key are used.
	Describe func(V) Description
	// Encrypted returns the part of a record that needs the secrets key. It may be nil.
	Encrypted func(V) secret.Box
	// Revoke returns the deletion that replaces a discarded record. Without one, a node
	// that has missed the discarded version would bring back an earlier one. It may be nil.
	Revoke func(V) (deletion cluster.Draft, ok bool)
}

// Description identifies a record without revealing its secrets.
type Description struct {
	Type   string // such as "token"
	Name   string
	Detail string // may be empty
}

// Policy says how the records of a kind are stored and sent.
type Policy struct {
	// File is the name of the state file. If it is empty, the records are not stored.
	File string
	// Large tables are saved one key at a time, and fetched in pages. Their records lose
	// their ages in a restart.
	Large bool
	// Renewable records are renewed or rewritten every second; see cluster.Ledger.Renew.
	Renewable bool
	// DropWithAuthor is for records that are meaningless once their author is retired.
	DropWithAuthor bool
	// NoBackup is for records that a restore must not bring back.
	NoBackup bool

	// Role limits pushes to the nodes that use the records. The others get them by gossip.
	Role string
	// ApplyTimeout is how long a node may take to apply a push. The default is NodeTimeout.
	ApplyTimeout time.Duration
}

// Watcher puts the records of a table into effect. Either function may be nil.
type Watcher struct {
	// Changed is called after records have changed. It must not block.
	Changed func()
	// Applied is called after Changed if someone is waiting for the change. It returns once
	// the records are in effect, or with the reason why they are not.
	Applied func(context.Context) error
}

// ErrNotSaved is returned by Watcher.Applied or Batch.Apply if the records are in effect,
// but something else that belongs to them is not on disk.
var ErrNotSaved = errors.New("the data directory cannot be written")

// AnyTable implements a Table, for values of any type.
type AnyTable struct {
	Policy
	Kind cluster.Kind

	set      *Set
	spec     Spec[any]
	ledger   *cluster.Ledger
	watchers []Watcher
	saver    *saver // nil if the records are not stored

	commitMu sync.Mutex
	staged   atomic.Pointer[cluster.Prepared] // records that must be saved before they are added
}

func (s *Set) declare(spec Spec[any]) *AnyTable {
	spec.Records.Trusted = s.Trusted
	if !spec.Policy.DropWithAuthor {
		spec.Records.Retired = s.retired
	}
	t := &AnyTable{
		Policy: spec.Policy, Kind: spec.Records.Kind, set: s, spec: spec,
		ledger: cluster.NewLedger(cmp.Or(s.o.Label, SoloLabel), spec.Records),
	}
	s.loading.Store(true)
	t.openStorage()
	s.loading.Store(false)
	s.tables = append(s.tables, t)
	s.retireUnlisted()
	return t
}

// In returns the table of the same kind in another Set, and declares it there if necessary.
// The conformance test uses it to run a table without its watchers.
func (t *AnyTable) In(s *Set) *AnyTable {
	if declared := s.table(t.Kind); declared != nil {
		return declared
	}
	return s.declare(t.spec)
}

func (t *AnyTable) writtenBy(author cluster.NodeID) (out []Description) {
	for _, e := range t.ledger.Entries() {
		switch {
		case cluster.IDOf(e.Record.Author) != author:
		case t.spec.Describe != nil:
			out = append(out, t.spec.Describe(e.Value))
		default:
			out = append(out, Description{Type: string(e.Record.Kind), Name: e.Record.Key})
		}
	}
	return out
}

// ID returns the ID of this node, which is the author of the records that it commits.
func (t *AnyTable) ID() cluster.NodeID { return t.set.ID() }

// State returns the records as the transport sees them.
func (t *AnyTable) State() cluster.State { return t.ledger }

// Watch adds a watcher. It must be called before the node starts.
func (t *AnyTable) Watch(w Watcher) { t.watchers = append(t.watchers, w) }

// Sweep drops the records that have expired.
func (t *AnyTable) Sweep() {
	if t.ledger.Expire() {
		t.changed()
	}
}

// changed starts to apply and save records that have changed.
func (t *AnyTable) changed() *pendingSave {
	t.notify()
	return t.saver.start(false)
}

func (t *AnyTable) notify() {
	for _, w := range t.watchers {
		if w.Changed != nil {
			w.Changed()
		}
	}
}

// applied waits until the records are in effect.
func (t *AnyTable) applied(ctx context.Context) (err error) {
	for _, w := range t.watchers {
		if w.Applied != nil {
			err = errors.Join(err, w.Applied(ctx))
		}
	}
	return err
}
