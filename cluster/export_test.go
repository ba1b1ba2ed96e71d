package cluster

// typedLedger is a Ledger whose values have the type V.
type typedLedger[V any] struct{ *Ledger }

func newTypedLedger[V any](label string, recordType RecordType[V]) *typedLedger[V] {
	return &typedLedger[V]{NewLedger(label, Untyped(recordType))}
}

func (l *typedLedger[V]) Entries() []Entry[V] { return TypedEntries[V](l.Ledger.Entries()) }

func (l *typedLedger[V]) Of(key string) []Entry[V] { return TypedEntries[V](l.Ledger.Of(key)) }

// Write prepares and adds one record, and returns it as a message for other nodes.
func (l *typedLedger[V]) Write(id *Identity, key string, v Version, body []byte) (message []byte, e Entry[V], err error) {
	p, err := l.Prepare(id, Draft{key, v, body})
	if err == nil {
		err = l.Add(p)
	}
	if err != nil {
		return nil, e, err
	}
	h := p.records[0]
	return p.Messages[0], Entry[V]{Record: h.record, Value: h.value.(V), raw: h.raw}, nil
}
