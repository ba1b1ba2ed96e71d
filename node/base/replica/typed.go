package replica

import (
	"iter"

	"meridian/cluster"
	"meridian/internal/storage/secret"
)

// Table is this node's copy of one kind of record. Read it with Entries, Of and All, and change it
// with Any.Commit.
//
// Every package that can reach a Table compiles its methods again, including the promoted ones. So
// the logic is in AnyTable, and neither that nor the ledger is embedded.
type Table[V any] struct {
	Any    *AnyTable
	Ledger *cluster.Ledger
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
	return &Table[V]{Any: t, Ledger: t.ledger}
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
