package cluster

import (
	"fmt"
	"maps"
)

// Check returns the error with which writing the signed messages one after the
// other would fail now. It leaves the ledger unchanged, so that a change of
// several records can be refused before the first one takes effect.
func (l *Ledger[V]) Check(messages ...[]byte) error {
	l.mu.RLock()
	trial := &Ledger[V]{
		label: l.label, recordType: l.recordType, epoch: l.epoch, most: l.most, bytes: l.bytes, keys: maps.Clone(l.keys),
		byChecksum: map[uint64]*held[V]{},
	}
	l.mu.RUnlock()
	for _, message := range messages {
		_, raw, err := cutMessage(message)
		if err != nil {
			return err
		}
		h, err := trial.read(raw, 0)
		if err != nil {
			return err
		}
		if trial.find(h.record.Key, raw) != nil {
			continue
		}
		changed, err := trial.take(h)
		if err != nil {
			return err
		}
		if !changed {
			return fmt.Errorf("record %s/%.60q: %w", l.recordType.Kind, h.record.Key, ErrSuperseded)
		}
	}
	return nil
}
