package cluster

import "time"

// Ledger is not generic, because every package that can reach a generic type compiles its methods
// again. The functions in this file convert its values.

// Untyped converts a record type for NewLedger.
func Untyped[V any](t RecordType[V]) RecordType[any] {
	out := RecordType[any]{
		Kind: t.Kind, ByVersion: t.ByVersion, Trusted: t.Trusted, Retired: t.Retired, Timed: t.Timed,
		MaxKeys: t.MaxKeys, MaxPerKey: t.MaxPerKey, MaxBytes: t.MaxBytes,
		Parse:     func(r Record) (any, error) { return t.Parse(r) },
		Displaces: func(a, b any) bool { return t.Displaces(a.(V), b.(V)) },
	}
	if t.Lifetime != nil {
		out.Lifetime = func(v any) time.Duration { return t.Lifetime(v.(V)) }
	}
	return out
}

// TypedEntry converts an entry of a ledger whose record type was a RecordType[V].
func TypedEntry[V any](e Entry[any]) Entry[V] { return Entry[V]{e.Record, e.Value.(V), e.raw} }

// TypedEntries applies TypedEntry to each entry.
func TypedEntries[V any](entries []Entry[any]) []Entry[V] {
	if entries == nil {
		return nil
	}
	out := make([]Entry[V], len(entries))
	for i, e := range entries {
		out[i] = TypedEntry[V](e)
	}
	return out
}
