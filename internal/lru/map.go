package lru

import (
	"container/list"
	"iter"
)

// Map orders its entries by their last use. Like a Go map, it returns the zero value for a missing
// key. The zero Map is ready to use. Only Peek, Len and All may be called concurrently.
type Map[K comparable, V any] struct {
	elements map[K]*list.Element
	order    list.List // of entry, least recently used first
}

type entry[K comparable, V any] struct {
	key   K
	value V
}

// Len returns the number of entries.
func (m *Map[K, V]) Len() int { return len(m.elements) }

// Peek returns a value without marking it as used.
func (m *Map[K, V]) Peek(key K) (value V) {
	if e := m.elements[key]; e != nil {
		value = e.Value.(entry[K, V]).value
	}
	return value
}

// Get returns a value and marks it as used.
func (m *Map[K, V]) Get(key K) (value V) {
	if e := m.elements[key]; e != nil {
		m.order.MoveToBack(e)
		value = e.Value.(entry[K, V]).value
	}
	return value
}

// Put adds or replaces a value, and marks it as used.
func (m *Map[K, V]) Put(key K, value V) {
	if m.Delete(key); m.elements == nil {
		m.elements = map[K]*list.Element{}
	}
	m.elements[key] = m.order.PushBack(entry[K, V]{key, value})
}

// Delete removes an entry if it exists.
func (m *Map[K, V]) Delete(key K) {
	if e := m.elements[key]; e != nil {
		m.order.Remove(e)
		delete(m.elements, key)
	}
}

// Evict removes and returns the least recently used value that is evictable.
func (m *Map[K, V]) Evict(evictable func(V) bool) (evicted V) {
	for key, value := range m.All() {
		if evictable(value) {
			m.Delete(key)
			return value
		}
	}
	return evicted
}

// All yields the entries, least recently used first. The loop must end once it changes the Map.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for e := m.order.Front(); e != nil; e = e.Next() {
			if x := e.Value.(entry[K, V]); !yield(x.key, x.value) {
				return
			}
		}
	}
}
