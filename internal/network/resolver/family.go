package resolver

import (
	"net/netip"
	"slices"
	"time"
)

// Rules for failed and negative answers.
const (
	firstRetry    = time.Second     // after the first failure in a row, then doubled (RFC 9520 §3.2)
	maxRetry      = 4 * time.Second // plus up to a fifth
	confirmAfter  = 5 * time.Second // between negative answers before addresses are removed
	confirmations = 3               // negative answers in a row that remove them
)

// rules are the Options that determine how long a family is valid.
type rules struct {
	minTTL, maxTTL, staleFor, interval time.Duration
}

// family is the cache entry of one address family of one name. Its methods are
// pure: now and chance are arguments.
type family struct {
	addrs     []netip.Addr
	ttl       time.Duration // of addrs, as it was given
	asked     bool          // there was a result
	expires   time.Time     // until when addrs, or their absence, is fresh
	due       time.Time     // when to query again
	err       *Error        // of the last result; nil when it gave addresses
	failures  int           // in a row
	negatives int           // in a row
}

// apply stores a result. chance, in [0, 1), spreads the times of the next
// queries.
func (f *family) apply(now time.Time, got result, chance float64, rules rules) {
	f.asked, f.err = true, got.err
	switch {
	case got.err == nil:
		f.failures, f.negatives = 0, 0
		f.addrs, f.ttl = tidy(got.addrs, MaxAddrs), got.ttl
		fresh := rules.fresh(got)
		f.expires = now.Add(fresh)
		f.due = now.Add(early(fresh, chance))
	case got.err.Kind.Definite():
		f.failures = 0
		f.negatives++
		f.negative(now, got, chance, rules)
	default:
		retry := min(firstRetry<<min(f.failures, 3), maxRetry)
		f.failures++
		f.due = now.Add(retry + time.Duration(chance*float64(retry)/5))
		if len(f.addrs) == 0 {
			f.expires = f.due
		}
	}
}

func (f *family) negative(now time.Time, got result, chance float64, rules rules) {
	if len(f.addrs) > 0 && f.negatives < confirmations && f.stale(now) < rules.staleFor {
		f.due = now.Add(early(confirmAfter, chance))
		return
	}
	f.addrs = nil
	f.expires = now.Add(rules.negative(got))
	f.due = f.expires
}

// negative is how long the absence of addresses counts as fresh. A missing
// family is queried as rarely as an existing one.
func (r rules) negative(got result) time.Duration {
	switch {
	case r.interval > 0 && got.err.Kind == NoData:
		return r.interval
	case !got.known:
		return r.minTTL
	}
	return min(max(got.ttl, r.minTTL), r.maxTTL)
}

// tidy sorts addresses, drops duplicates and keeps the first limit.
func tidy(addrs []netip.Addr, limit int) []netip.Addr {
	addrs = slices.Clone(addrs)
	slices.SortFunc(addrs, netip.Addr.Compare)
	addrs = slices.Compact(addrs)
	return addrs[:min(len(addrs), limit)]
}

// fresh is how long addresses count as fresh.
func (r rules) fresh(got result) time.Duration {
	if r.interval > 0 {
		return r.interval
	}
	return min(max(got.ttl, r.minTTL), r.maxTTL)
}

// early returns 75 to 90 % of d.
func early(d time.Duration, chance float64) time.Duration {
	return time.Duration((0.75 + 0.15*chance) * float64(d))
}

// shift is the offset in the list of servers at which to begin: negative
// answers that would remove addresses are confirmed by other servers.
func (f *family) shift() int {
	if len(f.addrs) == 0 {
		return 0
	}
	return f.negatives
}

// denied reports whether addresses are kept although the last answer was
// negative. After a failure it is false: then the name is queried again only on
// demand.
func (f *family) denied() bool {
	return len(f.addrs) > 0 && f.err != nil && f.err.Kind.Definite()
}

// stale is how long ago the addresses expired.
func (f *family) stale(now time.Time) time.Duration { return max(0, now.Sub(f.expires)) }

// view returns the addresses that may be used, and whether and why they are
// stale.
func (f *family) view(now time.Time, rules rules) (addrs []netip.Addr, stale bool, err *Error) {
	switch {
	case len(f.addrs) == 0:
		return nil, false, f.err
	case f.stale(now) > rules.staleFor || f.stale(now) > 0 && rules.staleFor == 0:
		if f.err == nil {
			return nil, false, nil // not queried since then
		}
		expired := *f.err
		expired.Expired = max(rules.staleFor, time.Second)
		return nil, false, &expired
	case now.Before(f.expires) && f.negatives == 0:
		return f.addrs, false, nil
	}
	return f.addrs, true, f.err
}

// merge makes an answer of both families, IPv4 first. Of more than MaxAddrs
// addresses the longer list is cut.
func merge(now time.Time, both [2]family, rules rules) Answer {
	var a Answer
	var worst *Error
	var lists [2][]netip.Addr
	for i := range both {
		addrs, stale, err := both[i].view(now, rules)
		lists[i] = addrs
		if len(addrs) > 0 {
			a.Lasts[i] = Lifetime{both[i].ttl, both[i].expires}
		}
		a.Stale = a.Stale || stale
		if stale && err != nil {
			a.Err = err
		}
		if len(addrs) == 0 && err.rank() > worst.rank() {
			worst = err
		}
		if both[i].asked && (a.Expires.IsZero() || both[i].expires.Before(a.Expires)) {
			a.Expires = both[i].expires
		}
	}
	n6 := min(len(lists[1]), max(MaxAddrs/2, MaxAddrs-len(lists[0])))
	n4 := min(len(lists[0]), MaxAddrs-n6)
	a.Addrs = slices.Concat(lists[0][:n4], lists[1][:n6])
	if len(a.Addrs) == 0 && worst != nil {
		a.Err = worst
	}
	return a
}

// rank orders errors by how much they mean for the whole name: most that it
// does not exist, then that a server failed, then that one family is empty.
func (e *Error) rank() int {
	switch {
	case e == nil:
		return 0
	case e.Kind == NoData:
		return 1
	case !e.Kind.Definite():
		return 2
	}
	return 3
}
