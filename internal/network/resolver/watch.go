package resolver

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/internal/await"
	"meridian/internal/network/dnswire"
)

// earlyRefreshPeriod is the minimum time between two lookups of a name that are forced ahead of
// schedule, for example by Refresh.
const earlyRefreshPeriod = 5 * time.Second

// Watch is a set of names that the resolver refreshes in the background for one caller.
type Watch struct {
	resolver *Resolver
	changed  func(dnswire.Name, Answer)
	renewals bool                           // also call changed when a lookup returns the same addresses
	subs     map[dnswire.Name]*subscription // guarded by Resolver.mu
	closed   bool                           // guarded by Resolver.mu
}

// subscription links a Watch to one name. It is guarded by Resolver.mu.
type subscription struct {
	watch    *Watch
	notified bool
	last     Answer
}

// Watch refreshes names in the background. It calls changed with the first answer for each name,
// and whenever the addresses, staleness or kind of error change. Each name has its own goroutine,
// so changed may block or call the resolver. Watches of the same name share their lookups.
func (r *Resolver) Watch(names []dnswire.Name, changed func(dnswire.Name, Answer)) (*Watch, error) {
	w := &Watch{resolver: r, changed: changed, subs: map[dnswire.Name]*subscription{}}
	return w, w.Set(names)
}

// WatchRenewals is like Watch, but also calls changed when a lookup returns the same addresses.
// This lets the caller track when the addresses expire.
func (r *Resolver) WatchRenewals(names []dnswire.Name, changed func(dnswire.Name, Answer)) (*Watch, error) {
	w := &Watch{resolver: r, changed: changed, renewals: true, subs: map[dnswire.Name]*subscription{}}
	return w, w.Set(names)
}

// Set replaces the watched names. If it fails, the watch is unchanged.
func (w *Watch) Set(names []dnswire.Name) error {
	r := w.resolver
	r.mu.Lock()
	defer r.mu.Unlock()
	if w.closed || r.closed {
		return fmt.Errorf("watching %d names: the watch or the resolver is closed", len(names))
	}
	wanted := map[dnswire.Name]bool{}
	for _, name := range names {
		wanted[name] = true
	}
	if held := r.countWatched(w, wanted); held > r.opts.MaxNames {
		return fmt.Errorf("watching %d names would bring the total to %d; the limit is %d", len(wanted), held, r.opts.MaxNames)
	}
	for name := range w.subs {
		if !wanted[name] {
			r.unsubscribe(w, name)
		}
	}
	for name := range wanted {
		if w.subs[name] == nil {
			if err := r.subscribe(w, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close ends the watch. It does not wait for notifications that are already being delivered, so the
// callback may still be running, or may even start, after Close returns.
func (w *Watch) Close() {
	w.resolver.mu.Lock()
	defer w.resolver.mu.Unlock()
	w.closed = true
	for name := range w.subs {
		w.resolver.unsubscribe(w, name)
	}
}

// countWatched returns the total number of watched names if w's names were replaced with wanted.
func (r *Resolver) countWatched(w *Watch, wanted map[dnswire.Name]bool) int {
	count := len(wanted)
	for name, e := range r.entries.All() {
		others := slices.ContainsFunc(e.subs, func(s *subscription) bool { return s.watch != w })
		if others && !wanted[name] {
			count++
		}
	}
	return count
}

// subscribe adds a name to a watch. r.mu must be held.
func (r *Resolver) subscribe(w *Watch, name dnswire.Name) error {
	e, err := r.entry(name)
	if err != nil {
		return fmt.Errorf("watching: %w", err)
	}
	s := &subscription{watch: w}
	w.subs[name] = s
	e.subs = append(e.subs, s)
	if len(e.subs) == 1 && r.started {
		r.startRefreshLoop(e)
		return nil
	}
	e.wake()
	return nil
}

// unsubscribe takes a name out of a watch. r.mu must be held.
func (r *Resolver) unsubscribe(w *Watch, name dnswire.Name) {
	e := r.entries.Peek(name)
	e.subs = slices.DeleteFunc(e.subs, func(s *subscription) bool { return s.watch == w })
	delete(w.subs, name)
	if len(e.subs) == 0 && e.gone != nil {
		close(e.gone)
		e.wakeup, e.gone = nil, nil
	}
}

// wake does nothing if a wake-up is already pending, or no refresh loop is running.
func (e *entry) wake() {
	await.Signal(e.wakeup)
}

// Refresh looks up a watched name early, for example when none of its addresses is reachable. It
// starts at most one lookup per earlyRefreshPeriod. The returned channel is closed when the lookup
// completes. It is nil if no lookup is running or the name is not watched.
func (r *Resolver) Refresh(name dnswire.Name) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, now := r.entries.Peek(name), time.Now()
	if e == nil || len(e.subs) == 0 {
		return nil
	}
	return r.force(e, now)
}

// force looks up e's name immediately, at most once per earlyRefreshPeriod. r.mu must be held.
func (r *Resolver) force(e *entry, now time.Time) <-chan struct{} {
	if !e.forced.IsZero() && now.Sub(e.forced) < earlyRefreshPeriod {
		return e.pending
	}
	e.forced = now
	for i := range e.families {
		e.families[i].due = now
	}
	e.wake()
	return r.refresh(e)
}

// startRefreshLoop starts the goroutine that refreshes a watched name. r.mu must be held.
func (r *Resolver) startRefreshLoop(e *entry) {
	if r.closed {
		return
	}
	wakeup, gone := make(chan struct{}, 1), make(chan struct{})
	e.wakeup, e.gone = wakeup, gone
	r.run(func(ctx context.Context) { r.refreshLoop(ctx, e, wakeup, gone) })
}

// refreshLoop keeps one name fresh while it is watched.
func (r *Resolver) refreshLoop(ctx context.Context, e *entry, wakeup, gone <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		r.notify(e)
		var done <-chan struct{}
		r.mu.Lock()
		if wait := time.Until(e.due()); wait > 0 {
			timer.Reset(wait)
		} else {
			timer.Stop()
			done = r.refresh(e)
		}
		r.mu.Unlock()
		select {
		case <-done:
		case <-timer.C:
		case <-wakeup:
		case <-gone:
			return
		case <-ctx.Done():
			return
		}
	}
}

// notify passes e's current answer to each watch callback that has not received it yet.
func (r *Resolver) notify(e *entry) {
	r.mu.Lock()
	answer, known := e.answer(time.Now(), r.rules)
	if !known || answer.Err == nil && (answer.Stale || len(answer.Addrs) == 0) {
		r.mu.Unlock() // there is no current answer to report until the next lookup completes
		return
	}
	var notify []*Watch
	for _, s := range e.subs {
		if !s.notified || !s.last.Same(answer) || s.watch.renewals && s.last.Lasts != answer.Lasts {
			s.notified, s.last = true, answer
			notify = append(notify, s.watch)
		}
	}
	changed := !e.logged.Same(answer)
	e.logged = answer
	r.mu.Unlock()
	if changed {
		r.logChange(e.name, answer)
	}
	for _, w := range notify {
		answer.Addrs = slices.Clone(answer.Addrs)
		w.changed(e.name, answer)
	}
}

// logsPerMinute limits the logging of address changes. Without a limit, a DNS outage or a client
// that requests many names could flood the log.
const logsPerMinute = 60

func (r *Resolver) logChange(name dnswire.Name, a Answer) {
	skipped, logged := r.changeLog.Allow(logsPerMinute, time.Minute)
	if skipped > 0 {
		r.log.Warn("name change logs suppressed", "changes", skipped)
	}
	switch {
	case !logged:
	case len(a.Addrs) == 0:
		r.log.Warn("name without usable addresses", "name", name, "error", a.Err)
	case a.Stale:
		r.log.Warn("name addresses stale", "name", name, "addresses", a.Addrs, "expires", a.Expires, "error", a.Err)
	case a.Omitted > 0:
		r.log.Warn("name has too many addresses", "name", name, "limit", MaxAddrs, "ignored", a.Omitted)
	default:
		r.log.Info("name addresses changed", "name", name, "addresses", a.Addrs)
	}
}
