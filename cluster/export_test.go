package cluster

// Write prepares and adds one record, and returns it as a message for other nodes.
func (l *Ledger[V]) Write(id *Identity, key string, v Version, body []byte) (message []byte, e Entry[V], err error) {
	p, err := l.Prepare(id, Draft{key, v, body})
	if err == nil {
		err = l.Add(p)
	}
	if err != nil {
		return nil, e, err
	}
	h := p.records[0]
	return p.Messages[0], Entry[V]{Record: h.record, Value: h.value, raw: h.raw}, nil
}
