package replica

import (
	"context"
	"iter"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/secret"
)

// Table is this node's copy of one kind of record. Read it with Entries, Of and All, and change it
// with Commit.
//
// Every package that can reach a Table compiles its methods again, including the promoted ones. So
// the logic is in AnyTable, and neither that nor the ledger is embedded.
type Table[V any] struct {
	tableMethods
	AnyTable *AnyTable
	Ledger   *cluster.Ledger
}

// tableMethods lists the methods of AnyTable that the owner of a table calls.
type tableMethods interface {
	ID() cluster.NodeID
	Watch(Watcher)
	Sweep()

	Commit(context.Context, Batch) (*Change, error)
	CommitOwn(key string, body []byte) error
	NextVersion() cluster.Version
	Outdated(key string) bool
	Discarded(recordType string) bool
	MustStore(bypass []string) bool
	Save() error

	Messages(key string) [][]byte
	Receive(messages [][]byte) error
	PushOnce(ctx context.Context, key string)
	Prefetch(ctx context.Context, timeout time.Duration) bool
	Refresh(context.Context) (missing []string)
}

// Declare adds a table to a Set and loads its stored records.
func Declare[V any](s *Set, spec Spec[V]) *Table[V] {
	untyped := Spec[any]{Records: cluster.Untyped(spec.Records), Policy: spec.Policy}
	if spec.Describe != nil {
		untyped.Describe = func(v any) Description { return spec.Describe(v.(V)) }
	}
	if spec.Encrypted != nil {
		untyped.Encrypted = func(v any) secret.Box { return spec.Encrypted(v.(V)) }
	}
	if spec.Revoke != nil {
		untyped.Revoke = func(v any) (cluster.Draft, bool) { return spec.Revoke(v.(V)) }
	}
	t := s.declare(untyped)
	return &Table[V]{tableMethods: t, AnyTable: t, Ledger: t.ledger}
}

// Entries is cluster.Ledger.Entries with typed values.
func (t *Table[V]) Entries() []cluster.Entry[V] { return cluster.TypedEntries[V](t.Ledger.Entries()) }

// Of is cluster.Ledger.Of with typed values.
func (t *Table[V]) Of(key string) []cluster.Entry[V] {
	return cluster.TypedEntries[V](t.Ledger.Of(key))
}

// All is cluster.Ledger.All with typed values.
func (t *Table[V]) All() iter.Seq[cluster.Entry[V]] {
	return func(yield func(cluster.Entry[V]) bool) {
		t.Ledger.All()(func(e cluster.Entry[any]) bool { return yield(cluster.TypedEntry[V](e)) })
	}
}
