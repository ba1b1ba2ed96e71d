package cluster

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"time"
)

// exportFormat is the format version, stored in the first byte of the output of Export. The rest of
// the output is a list of encoded records with their ages, each preceded by its length as a
// uvarint.
const exportFormat = 1

// Export serializes all records with their ages, for Import. The more argument holds additional
// encoded records to include.
func (l *Ledger) Export(more ...[]byte) []byte {
	var all []recordCopy
	l.mu.RLock()
	for _, hs := range l.byKey {
		for _, h := range hs { // ages are rounded up, so that a stored record never gets younger
			all = append(all, recordCopy{raw: h.raw, born: h.born - (time.Millisecond - 1)})
		}
	}
	l.mu.RUnlock()
	return encodeExport(append(l.messages(all), more...))
}

// ExportKey serializes the records of one key, without their ages. If p is not nil, the result
// reflects the ledger as if p had been added. It returns nil if there are no records.
func (l *Ledger) ExportKey(key string, p *Prepared) []byte {
	l.mu.RLock()
	defer l.mu.RUnlock()
	hs := l.at(key)
	if p != nil {
		if next, _ := l.trial(p); next[key] != nil {
			hs = next[key]
		}
	}
	if len(hs) == 0 {
		return nil
	}
	messages := make([][]byte, len(hs))
	for i, h := range hs {
		messages[i] = appendMessage(nil, 0, h.raw)
	}
	return encodeExport(messages)
}

func encodeExport(messages [][]byte) []byte {
	b := []byte{exportFormat}
	for _, m := range messages {
		b = append(binary.AppendUvarint(b, uint64(len(m))), m...)
	}
	return b
}

// Import merges the output of Export. since is the wall-clock time elapsed since the export. If
// positive, it is added to each record's age. Import skips rejected records and returns an error
// that wraps the first rejection.
func (l *Ledger) Import(data []byte, since time.Duration) error {
	err := l.importFrom(data, clampAge(since), fromPeer)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.byChecksum {
		if h.estimated {
			h.downtime = clampAge(since)
		}
	}
	return err
}

// ImportVerified is like Import, but skips the expensive signature checks. Use it only for data
// that this node exported and protected with a checksum.
func (l *Ledger) ImportVerified(data []byte) error { return l.importFrom(data, 0, fromSelf) }

func (l *Ledger) importFrom(data []byte, since time.Duration, from source) error {
	if len(data) == 0 || data[0] != exportFormat {
		return fmt.Errorf("importing %s ledger of %d bytes: %w: unknown format", l.recordType.Kind, len(data), ErrMalformed)
	}
	var first error
	count, refused := 0, 0
	for data = data[1:]; len(data) > 0; count++ {
		n, used := binary.Uvarint(data)
		if used <= 0 || n > uint64(len(data)-used) {
			return fmt.Errorf("importing %s ledger: %w: truncated after %d records", l.recordType.Kind, ErrMalformed, count)
		}
		if err := l.importOne(data[used:used+int(n)], since, from); err != nil {
			refused++
			first = cmp.Or(first, err)
		}
		data = data[used+int(n):]
	}
	if first != nil {
		return fmt.Errorf("importing %s ledger: %d of %d records were rejected; first error: %w", l.recordType.Kind, refused, count, first)
	}
	return nil
}

func (l *Ledger) importOne(message []byte, since time.Duration, from source) error {
	age, raw, err := cutMessage(message)
	if err != nil {
		return err
	}
	_, err = l.mergeRecord(raw, clampAge(age+since), l.recordType.Timed || l.recordType.Lifetime != nil, from)
	return err
}
