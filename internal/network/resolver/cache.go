package resolver

import (
	"fmt"
	"slices"
	"time"

	"meridian/internal/network/dnswire"
)

// entry is one name of the cache. Everything but name is guarded by
// Resolver.mu.
type entry struct {
	name   dnswire.Name
	both   [2]family     // IPv4, IPv6
	record record        // history of the servers' answers
	flight chan struct{} // closed when the in-flight lookup completes; nil if there is none
	used   time.Time     // last asked for by Lookup

	foundAs dnswire.Name // the candidate of the search list that last had addresses

	subs   []*subscription // its watches; the name is kept fresh while there are any
	poke   chan struct{}   // wakes the refresh goroutine; nil if there is none
	gone   chan struct{}   // closed when it is no longer watched
	forced time.Time       // of the last early refresh
	logged Answer          // the last one
}

func (e *entry) asked() bool { return e.both[0].asked && e.both[1].asked }

// dueFamilies reports which families have to be queried.
func (e *entry) dueFamilies(now time.Time) (due [2]bool) {
	for i := range e.both {
		due[i] = !e.both[i].asked || !now.Before(e.both[i].due)
	}
	return due
}

// due is when the next family is due; in the past for a new name.
func (e *entry) due() time.Time {
	if !e.asked() {
		return time.Time{}
	}
	if e.both[0].due.Before(e.both[1].due) {
		return e.both[0].due
	}
	return e.both[1].due
}

// denied reports whether some addresses are kept although the last answer was
// negative: querying again soon decides it.
func (e *entry) denied() bool {
	return e.both[0].denied() || e.both[1].denied()
}

// overdue reports whether a family has expired and may be queried.
func (e *entry) overdue(now time.Time) bool {
	for i := range e.both {
		if f := &e.both[i]; !now.Before(f.expires) && !now.Before(f.due) {
			return true
		}
	}
	return false
}

// look finds a name's entry. flight is nil when the answer can be used, else
// the lookup to wait for.
func (r *Resolver) look(name dnswire.Name) (e *entry, answer Answer, flight <-chan struct{}, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e, err = r.entry(name); err != nil {
		return nil, Answer{}, nil, err
	}
	now := time.Now()
	e.used = now
	answer = merge(now, e.both, r.rules)
	if !e.asked() || len(e.subs) == 0 && e.overdue(now) {
		flight = r.refresh(e)
	}
	return e, answer, flight, nil
}

// entry returns a name's entry, and makes it if necessary. r.mu is held.
func (r *Resolver) entry(name dnswire.Name) (*entry, error) {
	if e := r.entries[name]; e != nil {
		return e, nil
	}
	if len(r.entries) >= r.opts.MaxNames && !r.evict() {
		return nil, &Error{Name: name, Kind: Unreachable, Detail: fmt.Sprintf("the cache is full: all %d names in it are being watched", r.opts.MaxNames)}
	}
	e := &entry{name: name}
	r.entries[name] = e
	return e, nil
}

// evict removes the least recently used name that is not watched; callers that
// wait for it still get its answer. r.mu is held.
func (r *Resolver) evict() bool {
	var oldest *entry
	for _, e := range r.entries {
		if len(e.subs) == 0 && (oldest == nil || e.used.Before(oldest.used)) {
			oldest = e
		}
	}
	if oldest == nil {
		return false
	}
	delete(r.entries, oldest.name)
	return true
}

// NameStatus is the state of one name in the cache.
type NameStatus struct {
	Name    dnswire.Name
	Answer  Answer
	Next    time.Time // when it is looked up again; meaningful for watched names
	Watched bool
}

// Status lists the names held, in canonical order.
func (r *Resolver) Status() []NameStatus {
	r.mu.RLock()
	now := time.Now()
	list := make([]NameStatus, 0, len(r.entries))
	for _, e := range r.entries {
		list = append(list, NameStatus{
			Name: e.name, Answer: merge(now, e.both, r.rules), Next: e.due(), Watched: len(e.subs) > 0,
		})
	}
	r.mu.RUnlock()
	slices.SortFunc(list, func(a, b NameStatus) int { return Absolute(a.Name).Compare(Absolute(b.Name)) })
	return list
}
