package cluster

import "fmt"

// Draft is a record that has not been signed yet.
type Draft struct {
	Key     string
	Version Version
	Body    []byte
}

// Prepared holds signed records that have not been added to their ledger yet.
type Prepared struct {
	Keys     []string
	Messages [][]byte // encoded records to send to other nodes
	records  []*storedRecord
}

// Prepare signs drafts and checks that Add would accept all of them. It leaves the ledger
// unchanged.
func (l *Ledger) Prepare(id *Identity, drafts ...Draft) (*Prepared, error) {
	p := &Prepared{}
	for _, d := range drafts {
		raw, err := id.seal(l.label, &Record{Kind: l.recordType.Kind, Key: d.Key, Version: d.Version, Body: d.Body})
		if err != nil {
			return nil, err
		}
		h, err := l.read(raw, 0, fromSelf)
		if err != nil {
			return nil, err
		}
		h.own = true
		p.Keys, p.Messages, p.records = append(p.Keys, d.Key), append(p.Messages, appendMessage(nil, 0, raw)), append(p.records, h)
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	_, err := l.trial(p)
	return p, err
}

// Add adds all prepared records or none. It fails with ErrSuperseded if a record in the
// ledger displaces one of them, or with ErrFull.
func (l *Ledger) Add(p *Prepared) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, err := l.trial(p)
	for key, hs := range next {
		l.set(key, hs)
	}
	return err
}

// trial is a dry run of Add. It returns the resulting records for each key that p changes. The
// caller must hold the lock.
func (l *Ledger) trial(p *Prepared) (next map[string][]*storedRecord, err error) {
	next, used := map[string][]*storedRecord{}, usage{l.count, l.bytes}
	for _, h := range p.records {
		r := h.record
		if l.find(r.Key, h.raw) != nil {
			continue
		}
		old, changed := next[r.Key]
		if !changed {
			old = l.at(r.Key)
		}
		if next[r.Key] = l.with(old, h); next[r.Key] == nil {
			return nil, fmt.Errorf("writing %s/%.60q, version %d.%d: %w", r.Kind, r.Key, r.Version.Major, r.Version.Minor, ErrSuperseded)
		}
		if used, err = l.checkCapacity(used, old, next[r.Key]); err != nil {
			return nil, err
		}
	}
	return next, nil
}
