package resolver

import (
	"fmt"
	"slices"
	"time"

	"meridian/internal/network/dnswire"
)

// entry is the cache entry for one name. All fields except name are guarded by Resolver.mu.
type entry struct {
	name     dnswire.Name
	families [2]family     // index 0 is IPv4, index 1 is IPv6
	borrowed [2]family     // the addresses that Resolver.Borrow has stored
	history  answerHistory // history of the servers' answers
	pending  chan struct{} // closed when the in-flight lookup completes; nil if there is none
	abort    func()        // cancels that lookup; nil if there is none
	used     time.Time     // time of the last Lookup

	foundAs dnswire.Name // the name, including any search domain, that last resolved

	subs   []*subscription // the name is refreshed as long as it has subscriptions
	wakeup chan struct{}   // wakes the refresh goroutine; nil if there is none
	gone   chan struct{}   // closed when the name is no longer watched
	forced time.Time       // when Resolver.force last requested a lookup
	logged Answer          // most recently logged answer
}

func (e *entry) asked() bool { return e.families[0].asked && e.families[1].asked }

// dueFamilies reports whether it is time to query the IPv4 and the IPv6 addresses.
func (e *entry) dueFamilies(now time.Time) (due [2]bool) {
	for i := range e.families {
		due[i] = !e.families[i].asked || !now.Before(e.families[i].due)
	}
	return due
}

// due returns the time of the next query, or the zero time for a new name.
func (e *entry) due() time.Time {
	if !e.asked() {
		return time.Time{}
	}
	return slices.MinFunc([]time.Time{e.families[0].due, e.families[1].due}, time.Time.Compare)
}

// denied reports whether the entry still has cached addresses that a DNS server has since reported
// as nonexistent.
func (e *entry) denied() bool {
	return e.families[0].denied() || e.families[1].denied()
}

// overdue reports whether the IPv4 or IPv6 answer has expired and any retry delay has passed.
func (e *entry) overdue(now time.Time) bool {
	for i := range e.families {
		if f := &e.families[i]; !now.Before(f.expires) && !now.Before(f.due) {
			return true
		}
	}
	return false
}

// cachedOrRefresh returns a name's entry and cached answer. If pending is not nil, the answer is
// out of date and the caller should wait for that channel to close.
func (r *Resolver) cachedOrRefresh(name dnswire.Name) (e *entry, answer Answer, pending <-chan struct{}, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e, err = r.entry(name); err != nil {
		return nil, Answer{}, nil, err
	}
	now := time.Now()
	e.used = now
	answer, known := e.answer(now, r.rules)
	if !known || len(e.subs) == 0 && e.overdue(now) {
		pending = r.refresh(e)
	}
	return e, answer, pending, nil
}

// entry returns a name's entry, creating it if necessary. r.mu must be held.
func (r *Resolver) entry(name dnswire.Name) (*entry, error) {
	if e := r.entries.Get(name); e != nil {
		return e, nil
	}
	if r.entries.Len() >= r.opts.MaxNames && !r.evict() {
		return nil, &Error{Name: name, Kind: Unreachable, Detail: fmt.Sprintf("the cache is full: all %d names in it are being watched", r.opts.MaxNames)}
	}
	e := &entry{name: name}
	r.entries.Put(name, e)
	return e, nil
}

// evict removes the least recently used unwatched name from the cache. A lookup in progress for
// that name still completes. r.mu must be held.
func (r *Resolver) evict() bool {
	return r.entries.Evict(func(e *entry) bool { return len(e.subs) == 0 }) != nil
}

// NameStatus is the state of one name in the cache.
type NameStatus struct {
	Name    dnswire.Name
	Answer  Answer
	Next    time.Time // time of the next lookup, if the name is watched
	Watched bool
}

// Status lists the cached names in canonical order.
func (r *Resolver) Status() []NameStatus {
	r.mu.RLock()
	now := time.Now()
	list := make([]NameStatus, 0, r.entries.Len())
	for _, e := range r.entries.All() {
		answer, _ := e.answer(now, r.rules)
		list = append(list, NameStatus{Name: e.name, Answer: answer, Next: e.due(), Watched: len(e.subs) > 0})
	}
	r.mu.RUnlock()
	slices.SortFunc(list, func(a, b NameStatus) int { return Absolute(a.Name).Compare(Absolute(b.Name)) })
	return list
}
