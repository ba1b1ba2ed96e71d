package bufpool

import "sync"

// Pool holds unused buffers of type T, such as a byte array or a struct that
// contains a slice. The zero value is ready to use. A Pool is safe for concurrent
// use and must not be copied.
type Pool[T any] struct{ pool sync.Pool }

// Get takes a buffer from the pool, or allocates a zero T if the pool is empty. A
// reused buffer still has its previous contents.
func (p *Pool[T]) Get() *T {
	if b, ok := p.pool.Get().(*T); ok {
		return b
	}
	return new(T)
}

// Put returns a buffer to the pool. The buffer must not be nil, and the caller must
// not use it afterwards.
func (p *Pool[T]) Put(b *T) { p.pool.Put(b) }
