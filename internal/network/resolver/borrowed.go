package resolver

import (
	"net/netip"
	"slices"
	"time"

	"meridian/internal/network/dnswire"
)

// Shared holds the fresh addresses of one family of a name, for use by another resolver. Nodes
// exchange it as JSON. It has no timestamps, so their clocks need not agree.
type Shared struct {
	Addrs []netip.Addr  `json:"addrs,omitempty"`
	TTL   time.Duration `json:"ttl,omitempty"`
	Left  time.Duration `json:"left,omitempty"` // time until the addresses expire
}

// renewBorrowed is how long before their expiry borrowed addresses are requested again.
const renewBorrowed = 3 * time.Second

// Share returns the fresh addresses of a name, IPv4 first. It omits borrowed ones, so that
// resolvers cannot keep each other's addresses alive.
func (r *Resolver) Share(name dnswire.Name) (out [2]Shared, found bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	e, now := r.entries.Peek(name), time.Now()
	if e == nil {
		return out, false
	}
	for i := range e.families {
		if f := &e.families[i]; f.fresh(now) {
			out[i], found = Shared{Addrs: f.addrs, TTL: f.ttl, Left: f.expires.Sub(now)}, true
		}
	}
	return out, found
}

// Wants reports whether the servers have not resolved a cached name, and it needs new addresses
// from Borrow.
func (r *Resolver) Wants(name dnswire.Name) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	e := r.entries.Peek(name)
	if e == nil || !e.unresolved(0) && !e.unresolved(1) {
		return false
	}
	var left []time.Duration
	for i := range e.borrowed {
		if b := &e.borrowed[i]; len(b.addrs) > 0 && e.unresolved(i) {
			left = append(left, time.Until(b.expires))
		}
	}
	return len(left) == 0 || slices.Min(left) < renewBorrowed
}

// Borrow stores the result of another resolver's Share. The addresses are used for as long as the
// servers do not resolve the name.
func (r *Resolver) Borrow(name dnswire.Name, shared [2]Shared) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, now := r.entries.Peek(name), time.Now()
	if e == nil {
		return
	}
	for i, s := range shared {
		addrs := slices.DeleteFunc(sortedUnique(s.Addrs), func(a netip.Addr) bool { return !a.IsValid() || a.BitLen()/128 != i })
		addrs = addrs[:min(len(addrs), MaxAddrs)]
		e.borrowed[i] = family{addrs: addrs, ttl: s.TTL, expires: now.Add(min(s.Left, r.opts.MaxTTL))}
	}
	e.wake()
}

// Borrowing returns the error of the lookup that borrowed addresses of a name replace. It returns
// nil if no fresh borrowed addresses are in use, or if the first lookup is still running.
func (r *Resolver) Borrowing(name dnswire.Name) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	e, now := r.entries.Peek(name), time.Now()
	if e == nil {
		return nil
	}
	for i := range e.families {
		if err := e.families[i].err; err != nil && e.borrows(i, now) && e.borrowed[i].fresh(now) {
			return err
		}
	}
	return nil
}

func (f *family) fresh(now time.Time) bool {
	return len(f.addrs) > 0 && f.negatives == 0 && now.Before(f.expires)
}

// unresolved reports whether the servers have failed to resolve family i, or have not answered yet.
// A negative answer is trusted if they have resolved the other family.
func (e *entry) unresolved(i int) bool {
	f, other := &e.families[i], &e.families[1-i]
	return !f.asked || f.err != nil && (!f.err.Kind.Definite() || other.err != nil)
}

// borrows reports whether the borrowed addresses of family i replace the resolver's own. Expired
// ones do not outweigh a negative answer.
func (e *entry) borrows(i int, now time.Time) bool {
	f, b := &e.families[i], &e.borrowed[i]
	switch {
	case len(b.addrs) == 0 || !e.unresolved(i) || f.fresh(now) && !b.expires.After(f.expires):
		return false
	case b.fresh(now):
		return true
	}
	return f.err != nil && !f.err.Kind.Definite() && (len(f.addrs) == 0 || b.expires.After(f.expires))
}

// answer returns the addresses of e. known is false if there is nothing to report before the first
// lookup completes.
func (e *entry) answer(now time.Time, rules rules) (a Answer, known bool) {
	families, known := e.families, e.asked()
	for i := range families {
		if e.borrows(i, now) {
			families[i], known = e.borrowed[i], true
			families[i].asked, families[i].err = true, e.families[i].err
		}
	}
	return merge(now, families, rules), known
}
