package resolver

import (
	"net/netip"
	"slices"
	"time"

	"meridian/internal/backoff"
)

// Rules for failed and negative answers.
const (
	firstRetry    = time.Second     // delay after the first failure; doubles with each further one (RFC 9520 §3.2)
	maxRetry      = 4 * time.Second // maximum retry delay, before up to 20% jitter is added
	confirmAfter  = 5 * time.Second // delay before a negative answer is checked again
	confirmations = 3               // consecutive negative answers needed to remove addresses
)

// rules holds the Options that determine how long answers are cached.
type rules struct {
	minTTL, maxTTL, staleFor, interval time.Duration
}

// family is the cached state of one address family of a name. Its methods take time and randomness
// as arguments, so they are deterministic.
type family struct {
	addrs     []netip.Addr
	found     int           // addresses received, including those beyond MaxAddrs
	ttl       time.Duration // TTL received with addrs
	asked     bool          // at least one lookup has completed
	expires   time.Time     // expiry of the positive or negative answer
	due       time.Time     // when to query again
	err       *Error        // error of the last lookup, if any
	failures  int           // consecutive failures
	negatives int           // consecutive negative answers
}

// apply stores a result and schedules the next query. jitter is a random number in [0, 1).
func (f *family) apply(now time.Time, got result, jitter float64, rules rules) {
	f.asked, f.err = true, got.err
	switch {
	case got.err == nil:
		f.failures, f.negatives = 0, 0
		all := sortedUnique(got.addrs)
		f.addrs, f.found, f.ttl = all[:min(len(all), MaxAddrs)], len(all), got.ttl
		fresh := rules.fresh(got)
		f.expires = now.Add(fresh)
		f.due = now.Add(early(fresh, jitter))
	case got.err.Kind.Definite():
		f.failures = 0
		f.negatives++
		f.negative(now, got, jitter, rules)
	default:
		retry := backoff.Delay(firstRetry, maxRetry, f.failures)
		f.failures++
		f.due = now.Add(retry + time.Duration(jitter*float64(retry)/5))
		if len(f.addrs) == 0 {
			f.expires = f.due
		}
	}
}

func (f *family) negative(now time.Time, got result, jitter float64, rules rules) {
	if len(f.addrs) > 0 && f.negatives < confirmations && f.stale(now) < rules.staleFor {
		f.due = now.Add(early(confirmAfter, jitter))
		return
	}
	f.addrs = nil
	f.expires = now.Add(rules.negative(got))
	f.due = f.expires
}

// negative returns how long a negative answer is cached. Options.Interval also applies to NODATA
// answers, so that a missing address family is not queried more often than an existing one.
func (r rules) negative(got result) time.Duration {
	switch {
	case r.interval > 0 && got.err.Kind == NoData:
		return r.interval
	case !got.hasTTL:
		return r.minTTL
	}
	return min(max(got.ttl, r.minTTL), r.maxTTL)
}

// sortedUnique returns the addresses sorted and without duplicates.
func sortedUnique(addrs []netip.Addr) []netip.Addr {
	addrs = slices.Clone(addrs)
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

// fresh returns how long a positive answer is cached.
func (r rules) fresh(got result) time.Duration {
	if r.interval > 0 {
		return r.interval
	}
	return min(max(got.ttl, r.minTTL), r.maxTTL)
}

// early returns 75% to 90% of d, depending on jitter, which is in [0, 1). It is used to schedule a
// query shortly before d has passed.
func early(d time.Duration, jitter float64) time.Duration {
	return time.Duration((0.75 + 0.15*jitter) * float64(d))
}

// shift returns the index of the DNS server to query first. Each negative answer advances the
// index, so that another server verifies the answer.
func (f *family) shift() int {
	if len(f.addrs) == 0 {
		return 0
	}
	return f.negatives
}

// denied reports whether addresses are still cached although the last lookup said that they no
// longer exist. A server failure, such as a timeout, does not count.
func (f *family) denied() bool {
	return len(f.addrs) > 0 && f.err != nil && f.err.Kind.Definite()
}

// stale is how long ago the addresses expired.
func (f *family) stale(now time.Time) time.Duration { return max(0, now.Sub(f.expires)) }

// view returns the usable addresses and whether they are stale. err explains why addresses are
// stale or missing.
func (f *family) view(now time.Time, rules rules) (addrs []netip.Addr, stale bool, err *Error) {
	switch {
	case len(f.addrs) == 0:
		return nil, false, f.err
	case f.stale(now) > rules.staleFor || f.stale(now) > 0 && rules.staleFor == 0:
		if f.err == nil {
			return nil, false, nil // not queried since the addresses expired
		}
		expired := *f.err
		expired.Expired = max(rules.staleFor, time.Second)
		return nil, false, &expired
	case now.Before(f.expires) && f.negatives == 0:
		return f.addrs, false, nil
	}
	return f.addrs, true, f.err
}

// merge combines both families into one answer, IPv4 first. If there are more than MaxAddrs
// addresses, it truncates the longer list.
func merge(now time.Time, both [2]family, rules rules) Answer {
	var a Answer
	var worst *Error
	var lists [2][]netip.Addr
	for i := range both {
		addrs, stale, err := both[i].view(now, rules)
		lists[i] = addrs
		if len(addrs) > 0 {
			a.Lasts[i] = Lifetime{both[i].ttl, both[i].expires}
			a.Omitted += max(both[i].found, len(addrs))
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
	a.Omitted -= len(a.Addrs)
	if len(a.Addrs) == 0 && worst != nil {
		a.Err = worst
	}
	return a
}

// rank returns the error's priority. If the IPv4 and IPv6 lookups both fail, the error with the
// higher priority is reported.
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
