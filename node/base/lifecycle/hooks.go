package lifecycle

import "sync"

// Hooks lists functions that components register before the node starts.
type Hooks[F any] []F

// Add appends a function.
func (h *Hooks[F]) Add(f F) { *h = append(*h, f) }

// Outbox passes values to a later stage, and keeps them until that has subscribed. It is safe for concurrent use.
type Outbox[T any] struct {
	mu      sync.Mutex
	waiting []T
	receive func(T)
}

// Send passes on or keeps a value.
func (o *Outbox[T]) Send(v T) {
	o.mu.Lock()
	receive := o.receive
	if receive == nil {
		o.waiting = append(o.waiting, v)
	}
	o.mu.Unlock()
	if receive != nil {
		receive(v)
	}
}

// Subscribe sets the only receiver, and passes it the values that were kept. It must not call Send.
func (o *Outbox[T]) Subscribe(receive func(T)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, v := range o.waiting {
		receive(v)
	}
	o.waiting, o.receive = nil, receive
}
