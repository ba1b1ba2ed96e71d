package limit

import (
	"crypto/sha256"
	"sync"
)

// InFlight counts what the running requests of one node hold, such as concurrency slots.
// A key is stored only while it is held. The zero value is ready for concurrent use.
type InFlight struct {
	mu   sync.Mutex
	held map[[sha256.Size]byte]int
}

// Held returns how much of a key is held.
func (f *InFlight) Held(key string) int {
	id := sha256.Sum256([]byte(key))
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.held[id]
}

// Acquire holds n more of a key, unless the total would exceed the limit. The caller must
// call release, and may do so more than once.
func (f *InFlight) Acquire(key string, n, limit int) (release func(), ok bool) {
	id := sha256.Sum256([]byte(key))
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.held[id]+n > limit {
		return nil, false
	}
	if f.held == nil {
		f.held = map[[sha256.Size]byte]int{}
	}
	f.held[id] += n
	return sync.OnceFunc(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.held[id] -= n; f.held[id] == 0 {
			delete(f.held, id)
		}
	}), true
}
