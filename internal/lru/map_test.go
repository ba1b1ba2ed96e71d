package lru

import (
	"slices"
	"testing"
)

func TestEvictionOrder(t *testing.T) {
	var m Map[int, int]
	for n := 1; n <= 5; n++ {
		m.Put(n, 10*n)
	}
	m.Put(1, 11)
	m.Delete(5)
	got := []int{m.Get(2), m.Peek(3), m.Get(5), m.Evict(func(v int) bool { return v != 30 })}
	for range m.Len() + 1 {
		got = append(got, m.Evict(func(int) bool { return true }))
	}
	if want := []int{20, 30, 0, 40, 30, 11, 20, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
