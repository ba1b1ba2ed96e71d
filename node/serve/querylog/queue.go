package querylog

import (
	"sync"
	"time"

	"meridian/dnsserver"
	"meridian/node/base/lifecycle"
)

// The capacity of the queue.
const (
	maxEntries = 16384
	maxBytes   = 4 << 20
)

type entry struct {
	dnsserver.LogEntry
	answered time.Time
}

// batch holds entries, whose messages point into data. It never grows.
type batch struct {
	entries []entry
	data    []byte
}

func newBatch() batch { return batch{make([]entry, 0, maxEntries), make([]byte, 0, maxBytes)} }

func (b *batch) store(msg []byte) []byte {
	b.data = append(b.data, msg...)
	return b.data[len(b.data)-len(msg):]
}

// queue passes entries to the writer without allocating. One batch is filled while the
// other is written.
type queue struct {
	ready chan struct{} // signaled when a sixteenth of the capacity is used

	mu               sync.Mutex
	filling, writing batch
}

func newQueue() *queue {
	return &queue{ready: make(chan struct{}, 1), filling: newBatch(), writing: newBatch()}
}

// add copies an entry. It returns false if the queue is full.
func (q *queue) add(e entry) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := &q.filling
	if len(b.entries) == maxEntries || len(b.data)+len(e.Query)+len(e.Reply) > maxBytes {
		return false
	}
	e.Query, e.Reply = b.store(e.Query), b.store(e.Reply)
	b.entries = append(b.entries, e)
	if len(b.entries) >= maxEntries/16 || len(b.data) >= maxBytes/16 {
		lifecycle.Signal(q.ready)
	}
	return true
}

// take empties the queue. The result is valid until the next call.
func (q *queue) take() []entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writing, q.filling = q.filling, batch{q.writing.entries[:0], q.writing.data[:0]}
	return q.writing.entries
}
