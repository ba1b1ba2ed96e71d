package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/mtls"
	"meridian/internal/random"
)

const (
	maxAddresses       = 64 // per host name; further addresses are ignored
	maxEjectionRecords = 512
	ejectionRetention  = time.Hour              // how long an ejection record outlives its address
	minResolveInterval = 50 * time.Millisecond  // minimum time between the non-blocking Names.Addresses calls that requests make
	minRefreshInterval = 5 * time.Second        // minimum time between early lookups
	refreshWait        = 250 * time.Millisecond // how long a request that would otherwise fail waits for an early lookup
)

var errNoAddresses = errors.New("the host name has no addresses")

// origin holds the addresses of a backend, with their failure history and connections.
// It survives plan changes as long as the backend's host and connection settings stay
// the same.
type origin struct {
	variant   func(*mtls.Certificate) *origin // returns the same origin with another client certificate
	variantOf string                          // lower-case name of the backend if this origin is such a variant

	options    *Options
	config     dialConfig
	emptyKeeps bool    // Backend.EmptyKeeps
	lookupName string  // name to pass to Names; empty if the host is an IP address
	service    Service // if set, the addresses come from Services instead of Names
	counts     *counters

	current     atomic.Pointer[addressList]
	cursor      atomic.Uint32
	nextResolve atomic.Pointer[time.Time] // earliest time for the next Names.Addresses call; nil means now
	earlyLookup atomic.Pointer[earlyLookup]
	recent      recentResults
	resolving   atomic.Bool // the first lookup is running in the background

	mu          sync.Mutex
	ejections   map[netip.AddrPort]*ejection
	lookupError string

	responded respondedTo
	retired   atomic.Bool // the origin is no longer part of the live Set
}

// addressList is an immutable snapshot of an origin's addresses.
type addressList struct {
	resolved []netip.Addr     // as returned by Names
	pods     *Pods            // as returned by Services
	found    []netip.AddrPort // the addresses in resolved or pods, including those that are not allowed
	all      []*address
}

// address is one IP address and port of an origin. An IP address that disappears from
// the lookup results and later returns gets a new address, but keeps its ejection
// record.
type address struct {
	addr     netip.AddrPort
	since    time.Time
	removed  atomic.Bool // it is no longer in the origin's addressList
	failing  atomic.Bool // its probes fail, while those of another address do not
	ejection *ejection
	pools    connPools
	stalls   stallWatch
	conns    atomic.Int64 // number of open connections from Target.Dial
}

// addresses returns the origin's current addresses. It blocks only if no lookup has
// succeeded yet.
func (o *origin) addresses(ctx context.Context, now time.Time) (*addressList, error) {
	r := o.current.Load()
	switch {
	case r == nil:
		ctx, cancel := context.WithTimeout(ctx, o.config.timeouts.Connect)
		defer cancel()
		r = o.resolve(ctx, now)
	case o.lookupName != "":
		if due := o.nextResolve.Load(); due == nil || !now.Before(*due) {
			if next := now.Add(minResolveInterval); o.nextResolve.CompareAndSwap(due, &next) {
				r = o.resolve(ctx, now)
			}
		}
	}
	if r == nil || len(r.all) == 0 {
		return nil, o.noAddressesError()
	}
	return r, nil
}

// noAddressesError returns an error that explains why the origin has no addresses.
func (o *origin) noAddressesError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if why := o.refusalReason(); why != "" {
		return fmt.Errorf("resolving %s: %w", o.config.host, &RefusedError{why})
	}
	if o.lookupError != "" {
		return fmt.Errorf("resolving %s: %s", o.config.host, o.lookupError)
	}
	return fmt.Errorf("resolving %s: %w", o.config.host, errNoAddresses)
}

// resolve updates the origin's addresses from Names or Services and returns them. If the
// host is an IP address, only the first call does any work.
func (o *origin) resolve(ctx context.Context, now time.Time) *addressList {
	r := o.current.Load()
	if o.service.Name != "" {
		if r == nil {
			o.options.Services.Wait(ctx, o.service)
		}
		return o.followPods(now)
	}
	if o.lookupName == "" {
		if r == nil {
			r = o.setAddresses(o.lookupResult(o.config.ip), nil, now)
		}
		return r
	}
	found, err := o.options.Names.Addresses(ctx, o.lookupName)
	r = o.current.Load()
	if err == nil && r != nil && slices.Equal(r.resolved, found) {
		return r
	}
	return o.setAddresses(o.lookupResult(found...), err, now)
}

// lookupResult returns the input of setAddresses for the addresses of the origin's host.
func (o *origin) lookupResult(resolved ...netip.Addr) *addressList {
	out := &addressList{resolved: resolved}
	for _, a := range resolved {
		out.found = append(out.found, netip.AddrPortFrom(a.Unmap(), o.config.port))
	}
	return out
}

// setAddresses replaces the origin's addresses with those in result.found. Addresses
// that remain keep their connections, and the connection pools of removed addresses are
// retired.
func (o *origin) setAddresses(result *addressList, err error, now time.Time) *addressList {
	usable, reason := o.allowedAddresses(result.found)
	if err != nil {
		reason = err.Error()
	}
	o.mu.Lock()
	o.lookupError = reason
	next, removed := o.current.Load(), []*address(nil)
	if len(result.found) > 0 || result.pods != nil || err == nil && (next == nil || !o.emptyKeeps) {
		next, removed = o.merge(next, usable, now)
		next.resolved, next.pods, next.found = result.resolved, result.pods, result.found
		o.current.Store(next)
	}
	o.mu.Unlock()
	for _, a := range removed {
		a.pools.retire()
	}
	return next
}

// merge returns the new address list and the addresses that were removed. The caller
// holds mu.
func (o *origin) merge(before *addressList, usable []netip.AddrPort, now time.Time) (next *addressList, removed []*address) {
	next = &addressList{}
	for _, a := range usable {
		next.all = append(next.all, o.addressFor(before, a, now))
	}
	if before == nil {
		return next, nil
	}
	for _, a := range before.all {
		if !slices.Contains(next.all, a) {
			a.removed.Store(true)
			a.ejection.removedAt = now
			removed = append(removed, a)
		}
	}
	return next, removed
}

// allowedAddresses returns the addresses in found that are allowed, without duplicates.
// If it rejected any, reason explains the last rejection.
func (o *origin) allowedAddresses(found []netip.AddrPort) (out []netip.AddrPort, reason string) {
	limit := maxAddresses
	if o.service.Name != "" {
		limit = MaxPods
	}
	for _, a := range found {
		if err := o.options.Allowed(a.Addr()); err != nil {
			reason = fmt.Sprintf("%v is refused: %v", a.Addr(), err)
			continue
		}
		if len(out) < limit && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out, reason
}

// addressFor returns the entry for at from the previous list, or creates one. The caller
// holds mu.
func (o *origin) addressFor(before *addressList, at netip.AddrPort, now time.Time) *address {
	if before != nil {
		i := slices.IndexFunc(before.all, func(x *address) bool { return x.addr == at })
		if i >= 0 {
			return before.all[i]
		}
	}
	record := o.ejections[at]
	if record == nil {
		record = &ejection{}
		o.ejections[at] = record
	}
	record.removedAt = time.Time{}
	return &address{addr: at, since: now, ejection: record}
}

// next picks the next address to try, or returns nil if all have been tried.
func (o *origin) next(s selector, r *addressList, tried []*address, now time.Time) *address {
	if len(r.all) == 1 && len(tried) == 0 {
		return r.all[0]
	}
	return r.chooseFor(s, o.nextTurn(r), tried, now)
}

// choose picks an untried address in round-robin order, starting at index turn. It
// picks an ejected address only if no other is left, and one whose probes fail last of all.
func (r *addressList) choose(turn uint32, tried []*address, now time.Time) *address {
	n := uint32(len(r.all)) //nolint:gosec // at most MaxPods
	var ejected, failing *address
	for i := range n {
		a := r.all[(turn+i)%n]
		switch {
		case slices.Contains(tried, a):
		case a.failing.Load():
			failing = cmp.Or(failing, a)
		case !a.ejection.active(now):
			return a
		case ejected == nil:
			ejected = a
		}
	}
	return cmp.Or(ejected, failing)
}

// maxTries is the maximum number of addresses that one attempt tries. If a lookup finds
// new addresses in the meantime, the attempt may try that many more.
const maxTries = 3

// addressIterator yields the addresses to try in one attempt, for as long as
// connections fail.
type addressIterator struct {
	selector selector
	list     *addressList
	tried    [2 * maxTries]*address
	n        int   // number of entries in tried
	limit    int   // maximum value of n
	failure  error // connection error to return to the caller
}

// next returns the next address to try, or nil if none is left.
func (it *addressIterator) next(o *origin, now time.Time) *address {
	if it.n == it.limit {
		return nil
	}
	a := o.next(it.selector, it.list, it.tried[:it.n], now)
	if a != nil {
		it.tried[it.n] = a
		it.n++
	}
	return a
}

// nextAfterRefresh waits briefly for new addresses and returns the first one to try. It
// returns nil if the addresses have not changed.
func (it *addressIterator) nextAfterRefresh(ctx context.Context, o *origin) *address {
	if it.list = o.awaitNewAddresses(ctx, it.list); it.list == nil {
		return nil
	}
	it.limit += maxTries
	return it.next(o, time.Now())
}

// recordFailure stores the error of a failed try. It does not overwrite a local
// resource error, because the backend must not be blamed for that attempt.
func (it *addressIterator) recordFailure(err error) {
	if it.failure == nil || !isLocalError(it.failure) {
		it.failure = err
	}
}

// recordFailure records a failed connection to a. It ejects the address if canEject
// allows it, and requests an early lookup.
func (o *origin) recordFailure(a *address, err error, now time.Time) {
	o.mu.Lock()
	a.ejection.lastError, a.ejection.lastErrorAt = err.Error(), now
	eject := !a.ejection.active(now) && o.canEject(now)
	if eject {
		a.ejection.start(now, o.options.Random)
	}
	o.mu.Unlock()
	if eject {
		o.counts.ejections.Add(1)
		o.options.Logger.Warn("backend address ejected", "host", o.config.host, "address", a.addr.String(), "error", err)
	}
	o.refresh(now)
}

// canEject reports whether one more address may be ejected. The caller holds mu.
func (o *origin) canEject(now time.Time) bool {
	r, n := o.current.Load(), 0
	if r == nil {
		return false
	}
	for _, a := range r.all {
		if a.ejection.active(now) {
			n++
		}
	}
	return len(r.all) > 1 && n < max(1, len(r.all)/2) // at most half, and never the only address
}

// earlyLookup tracks a lookup that was requested ahead of schedule after a connection
// failure.
type earlyLookup struct {
	at      time.Time
	started chan struct{}   // closed once the done field is set
	done    <-chan struct{} // closed when the lookup finishes; nil if no lookup was started
}

// refresh requests an early lookup, at most once per minRefreshInterval.
func (o *origin) refresh(now time.Time) {
	last := o.earlyLookup.Load()
	if !o.canMove() || last != nil && now.Sub(last.at) < minRefreshInterval {
		return
	}
	next := &earlyLookup{at: now, started: make(chan struct{})}
	if !o.earlyLookup.CompareAndSwap(last, next) {
		return
	}
	next.done = o.options.Names.Refresh(o.lookupName)
	close(next.started)
	o.nextResolve.Store(nil)
}

// awaitNewAddresses waits briefly for a running early lookup, on behalf of a request
// that has run out of addresses. It returns the new addresses, or nil if they are empty
// or still the same as before.
func (o *origin) awaitNewAddresses(ctx context.Context, before *addressList) *addressList {
	if e := o.earlyLookup.Load(); e != nil {
		<-e.started
		if e.done != nil {
			select {
			case <-e.done:
			case <-time.After(refreshWait):
			case <-ctx.Done():
			}
		}
	}
	r := o.current.Load()
	if r == before {
		r = o.resolve(ctx, time.Now())
	}
	if r == before || len(r.all) == 0 {
		return nil
	}
	return r
}

const (
	baseEjection  = time.Second      // doubles with each repeated ejection, and has 20 % jitter
	maxEjection   = time.Minute      // upper limit before jitter
	ejectionDecay = 30 * time.Second // each such period without a failure undoes one doubling
	maxDoublings  = 6
)

// ejection records the connection failures of one IP address and port. It is retained
// for ejectionRetention after lookups stop returning the address.
type ejection struct {
	until atomic.Pointer[time.Time] // end of the latest ejection; nil if the address was never ejected

	// The remaining fields are guarded by origin.mu.
	level       int       // number of doublings that apply to the next ejection
	removedAt   time.Time // when lookups stopped returning the address; zero while they return it
	lastError   string
	lastErrorAt time.Time
}

func (e *ejection) active(now time.Time) bool {
	ends := e.until.Load()
	return ends != nil && now.Before(*ends)
}

// doublings returns the number of doublings that are still in effect at now.
func (e *ejection) doublings(now time.Time) int {
	ends := e.until.Load()
	if ends == nil {
		return 0
	}
	calm := max(0, now.Sub(*ends)) / ejectionDecay
	return max(0, e.level-int(calm))
}

// start ejects the address. The duration doubles with each ejection in quick
// succession.
func (e *ejection) start(now time.Time, source random.Source) {
	n := e.doublings(now)
	d := min(baseEjection<<n, maxEjection)
	d = d*4/5 + source.Duration(d*2/5)
	ends := now.Add(d)
	e.level = min(n+1, maxDoublings)
	e.until.Store(&ends)
}
