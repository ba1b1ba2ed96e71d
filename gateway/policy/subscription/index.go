package subscription

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// Index finds subscriptions by key. It is safe for concurrent use. A nil *Index has no keys.
type Index struct {
	mu     sync.RWMutex
	byName map[string]*Subscription
	byHash map[Hash][]*Subscription
}

// NewIndex returns an Index with the given subscriptions.
func NewIndex(all []*Subscription) *Index {
	x := &Index{byName: map[string]*Subscription{}, byHash: map[Hash][]*Subscription{}}
	for _, s := range all {
		x.Put(s)
	}
	return x
}

// Put replaces the subscription with the same name, or removes it if s is deleted. s must not
// be modified afterwards.
func (x *Index) Put(s *Subscription) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if old := x.byName[s.Name]; old != nil {
		delete(x.byName, s.Name)
		for _, h := range []Hash{old.Primary.Value, old.Secondary.Value} {
			if x.byHash[h] = slices.DeleteFunc(x.byHash[h], func(o *Subscription) bool { return o == old }); len(x.byHash[h]) == 0 {
				delete(x.byHash, h)
			}
		}
	}
	if !s.Deleted {
		x.byName[s.Name] = s
		for _, h := range []Hash{s.Primary.Value, s.Secondary.Value} {
			x.byHash[h] = append(x.byHash[h], s)
		}
	}
}

// Find returns the subscription of a key, whatever its state, or nil if there is none.
// primary reports which of its keys it is. If two nodes have concurrently given the same key
// to different subscriptions, that key belongs to neither.
func (x *Index) Find(key string) (s *Subscription, primary bool) {
	if x == nil || len(key) > maxKey {
		return nil, false
	}
	text := hashText(key)
	x.mu.RLock()
	defer x.mu.RUnlock()
	if owners := x.byHash[Hash(text[:])]; len(owners) == 1 {
		return owners[0], owners[0].Primary.Value == Hash(text[:])
	}
	return nil, false
}

// Len returns the number of subscriptions.
func (x *Index) Len() int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.byName)
}

// All returns the subscriptions, sorted by name.
func (x *Index) All() []*Subscription {
	x.mu.RLock()
	all := slices.Collect(maps.Values(x.byName))
	x.mu.RUnlock()
	slices.SortFunc(all, func(a, b *Subscription) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
