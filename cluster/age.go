package cluster

import (
	"encoding/binary"
	"time"
)

// Running nodes measure the ages of records with monotonic clocks. After a restart, a node adds its
// downtime to the stored ages. It can measure the downtime only with the system clock, which may be
// wrong, so those ages are estimates. When a node receives a copy of a record that it already has,
// it chooses between the two ages as follows:
//
//   - If both are measured, it keeps the greater one. Time in transit is not counted, so measured
//     ages tend to be too low.
//   - If only one is measured, it keeps that one.
//   - If both are estimates, it keeps the smaller one, so that one wrong clock cannot make a
//     record expire early.

const (
	// minAgeChange is the smallest correction of an age that counts as a change.
	minAgeChange = time.Second
	// estimateTolerance is the largest difference at which two estimates of a record's age are
	// considered equal. Time in transit is not counted, so a received copy always looks slightly
	// younger than it is.
	estimateTolerance = 10 * time.Second
)

// mergeAge reconciles the record's age with that of a received copy. It reports whether the age
// changed by at least minAgeChange.
func (h *storedRecord) mergeAge(born time.Duration, estimated bool) (changed bool) {
	before := h.born
	switch {
	case !estimated && !h.estimated:
		h.born = min(h.born, born)
	case !estimated:
		h.born, h.estimated, h.downtime = born, false, 0
	case h.estimated && born-h.born > estimateTolerance:
		h.born, h.downtime = born, 0
	}
	return (h.born - before).Abs() >= minAgeChange
}

// Estimated reports whether the age of any record is an estimate.
func (l *Ledger) Estimated() bool {
	if !l.recordType.Timed && l.recordType.Lifetime == nil {
		return false
	}
	for e := range l.All() {
		if e.Record.Estimated {
			return true
		}
	}
	return false
}

// ShortenDowntime reduces the estimated record ages by up to d. Import estimates ages from the
// system clock, so call ShortenDowntime if that clock is later set back by d.
func (l *Ledger) ShortenDowntime(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, hs := range l.byKey {
		for _, h := range hs {
			by := min(d, h.downtime)
			h.born, h.downtime = h.born+by, h.downtime-by
		}
	}
	l.revision.Add(1)
}

// newMessage encodes a record, prefixed with its age as a varint. If the age is estimated, the
// varint is padded with a zero byte.
func newMessage(age time.Duration, estimated bool, raw []byte) []byte {
	b := appendMessage(make([]byte, 0, binary.MaxVarintLen64+len(raw)), age, nil)
	if estimated {
		b[len(b)-1] |= 0x80
		b = append(b, 0)
	}
	return append(b, raw...)
}

func isEstimated(message []byte) bool {
	_, n := binary.Uvarint(message)
	return n > 1 && message[n-1] == 0
}
